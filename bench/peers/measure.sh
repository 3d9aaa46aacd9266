#!/usr/bin/env bash
# Measures casbook beside what people use instead, and its own quick rows, in one go.
#
#   scripts/bench --designs [--long | --own] [--compare FILE] [--out DIR] [--no-servers] [--handicap-ns N]
#
#   --designs      may be left out if there is another option than --out
#   --long         more and longer repeats (over an hour, as estimated); the short form takes 7 to 9 minutes
#   --own          only casbook's own rows in memory, no tables: 1 minute, with --compare 3 and, once,
#                  what the build takes
#   --compare      says what moved beyond the noise since that result: in memory by building its commit
#                  (once, in build/kept) and taking turns with what is here now; on disk against its
#                  figures; and in instructions, which have no noise. Exit status 1 where something did
#   --out          where it puts peers.md, results.json and pictures; default build/bench-results
#   --no-servers   without those of scripts/peers
#   --handicap-ns  burnt in each payment of casbook's, to see the comparison notice it
#
# Alone on the machine, or the figures say little. Servers that were not running are stopped again.
set -euo pipefail
cd "$(dirname "$0")/../.."
out=build/bench-results compare='' with_servers=yes with_tables=yes options=() handicap=() processes=20
while (($#)); do
  case $1 in
    --designs) ;;
    --long) options+=(--long) processes=50 ;;
    --own) with_tables=no ;;
    --no-servers) with_servers=no ;;
    --compare) compare=$2; shift ;;
    --out) out=$2; shift ;;
    --handicap-ns) handicap=(--handicap-ns "$2"); shift ;;
    -h | --help) sed -n '2,/^set/s/^# \{0,1\}//p' "$0"; exit ;;
    *) echo "scripts/bench: unknown option $1 (see --help)" >&2; exit 2 ;;
  esac
  shift
done
programs=(bench_steady)
[[ $with_tables == no ]] || programs+=(bench_peers)
kept=''
if [[ -n $compare ]]; then
  [[ -r $compare ]] || { echo "scripts/bench: no file $compare" >&2; exit 2; }
  ! [[ $compare -ef $out/results.json ]] ||
    { echo "scripts/bench: $compare would be written over: name another folder with --out" >&2; exit 2; }
  kept=$(python3 bench/compare.py commit "$compare") || exit 2
  git cat-file -e "$kept^{commit}" 2>/dev/null ||
    { echo "scripts/bench: $compare is of commit $kept, which is not here to be built" >&2; exit 2; }
  git cat-file -e "$kept:bench/steady/main.cc" 2>/dev/null ||
    { echo "scripts/bench: $compare is of commit $kept, which has no bench_steady" >&2; exit 2; }
  programs+=(perf_driver)
fi

build() { # SOURCE TARGET...
  local preset=bench
  grep -q '"bench"' "$1/CMakePresets.json" || preset=release  # of an older commit
  (cd "$1" && cmake --preset $preset && cmake --build build/release --target "${@:2}") >/dev/null
}
scripts/setup build bench
build . "${programs[@]}"
commit=$(git rev-parse HEAD 2>/dev/null || echo unknown)
git diff --quiet HEAD 2>/dev/null || commit+=-changed
export CASBOOK_BENCH_COMMIT=$commit
mkdir -p "$out"
work=$(mktemp -d)
started=()
# shellcheck disable=SC2317  # the trap calls it
clean_up() {
  ((${#started[@]} == 0)) || scripts/peers stop "${started[@]}"
  rm -rf "$work"
}
trap clean_up EXIT

kept_source=build/kept/$kept
if [[ -n $kept && ! -x $kept_source/build/release/bench/bench_steady ]]; then
  echo "scripts/bench: building $kept" >&2
  rm -rf build/kept
  mkdir -p "$kept_source"
  git archive "$kept" | tar -x -C "$kept_source"
  build "$kept_source" bench_steady
fi

# Only what is needed meanwhile: idle servers take time too.
start_servers() { # NAME...
  local name
  [[ $with_servers == yes ]] || return 0
  for name in "$@"; do
    scripts/peers status "$name" >/dev/null || started+=("$name")
    eval "$(scripts/peers start "$name")"
  done
}

moved=0
in_turn=(--processes "$processes" "${handicap[@]}")
[[ -z $kept ]] || in_turn+=(--before "$kept_source/build/release/bench/bench_steady")
said=$(python3 bench/in_turn.py "$work/steady.json" build/release/bench/bench_steady "${in_turn[@]}") || moved=1
[[ -f $work/steady.json ]] || exit 2
parts=()
if [[ $with_tables == yes ]]; then
  start_servers redis
  build/release/bench/bench_peers --memory "${options[@]}" "${handicap[@]}" --json "$work/memory.json" >"$out/peers.md"
  # shellcheck disable=SC2046
  start_servers $(scripts/peers names)
  build/release/bench/bench_peers --durable "${options[@]}" "${handicap[@]}" --json "$work/durable.json" >>"$out/peers.md"
  parts=("$work"/{memory,durable}.json)
fi
parts+=("$work/steady.json")
python3 bench/compare.py merge "$out/results.json" "$commit" "${parts[@]}"
if [[ $with_tables == yes ]]; then
  python3 bench/peers/draw.py "$out/results.json" "$out"
  cat "$out/peers.md"
  echo "scripts/bench: $out/peers.md, results.json, peers-memory.svg, peers-durable.svg"
fi
[[ -n $compare ]] || exit 0
echo "$compare, commit ${kept:0:12}, and now ${commit:0:12}${commit#"${commit%-changed}"}"
echo "$said"
python3 bench/compare.py disk "$compare" "$out/results.json" || moved=1
echo "instructions of casbook's operations, against perf/instructions.txt (by more than 1 %; status by 3 % more):"
perf/instructions --compare || [[ $? == 77 ]] || moved=1
exit $moved
