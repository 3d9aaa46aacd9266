#!/usr/bin/env bash
# A settlement job that pays each merchant's balance to the account "bank", once a day. It is safe to start it
# twice, or to kill and restart it.
#
#   settle.sh BOOK DAY MERCHANT...
set -euo pipefail
(($# >= 3)) || { echo "usage: settle.sh BOOK DAY MERCHANT..." >&2 && exit 2; }
book=$1 day=$2

# Only one job runs at a time. `lease run` renews the lease, and ends the job if the lease is lost.
[[ ${CASBOOK_LEASE-} == settlement ]] || exec casbook lease run "$book" settlement --wait 10m -- "$0" "$@"

field() { sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p"; }

pay_out() {
  local merchant=$1 amount answer pause
  amount=$(casbook balance "$book" "$merchant" --json | field available)
  [[ $amount == *[1-9]* && $amount != -* ]] || { echo "$merchant: nothing to pay" && return; }
  for pause in 0.1 0.2 0.5 1 2 4 8 15 30; do
    # The payment ID allows one payout a day. The book refuses it if the job has lost its lease.
    if answer=$(casbook pay "$book" --id "$day/$merchant" --debit "$merchant=$amount" --credit "bank=$amount" --json); then
      [[ $answer == *'"replayed":true'* ]] && echo "$merchant: settled already" || echo "$merchant: paid $amount"
      return
    fi
    # An earlier run paid another amount under this ID. Money that arrived since is paid out tomorrow.
    if [[ $(field outcome <<<"$answer") == payment_conflict &&
      $(casbook payment show "$book" "$day/$merchant" --json | field outcome) == executed ]]; then
      echo "$merchant: settled already"
      return
    fi
    [[ $(field retry <<<"$answer") == now ]] || break
    sleep $pause
  done
  echo "$merchant: not known to be settled" >&2
  status=1
}

status=0
for merchant in "${@:3}"; do pay_out "$merchant"; done
exit $status
