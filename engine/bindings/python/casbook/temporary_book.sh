#!/bin/sh
# Serves a temporary book for the pytest fixture and the JUnit extension. The argument is the directory of books.
#
# It prints "serving NAME URL", or an error. After a line of input or its end, it removes the book. So nothing is left behind if the
# tests are killed.
set -eu
command -v casbook >/dev/null || {
  echo "a temporary book needs the command casbook on the PATH"
  exit 1
}
books=$1
folder=$(mktemp -d /dev/shm/test-book-XXXXXXXX)
name=$(basename "$folder" | tr '[:upper:]' '[:lower:]')
servers=

remove_book() {
  trap '' HUP INT TERM
  for server in $servers; do
    kill -KILL "$server" 2>/dev/null || true
  done
  wait
  rm -rf "$folder" "$books"/casbook*."$name"* "$books"/.casbook*."$name"*
}
trap remove_book EXIT
trap 'exit 1' HUP INT PIPE TERM

start() {  # COMMAND EVENT
  : >"$folder/$1.log"
  casbook "$1" "$folder/book.toml" >"$folder/$1.log" 2>&1 &
  servers="$servers $!"
  polls=0
  until grep -q "event=$2" "$folder/$1.log"; do
    polls=$((polls + 1))
    if [ $polls -gt 6000 ] || ! kill -0 $! 2>/dev/null; then
      echo "casbook $1 has not started the temporary book:"
      cat "$folder/$1.log"
      exit 1
    fi
    sleep 0.01
  done
}

echo "default nopass read pay lease manage settings operate" >"$folder/users"
chmod 600 "$folder/users"
cat >"$folder/book.toml" <<END
book = "$name"

[arena]
directory = "$books"
accounts = 2000
holds = 2000
leases = 500
ledgers = 16
payments = 20000
sessions = 32
records = 2048
memory_max = "256MiB"

[journal]
directory = "$folder/journal"
in_memory = true
segment = "4MiB"

[gateway]
listen = ["none"]
socket = "$folder/gateway"
users = "$folder/users"
END
{ casbook format "$folder/book.toml" >/dev/null; } 2>&1
start serve serving
start gateway gateway_ready
echo "serving $name unix://$folder/gateway"
read -r _ || true
