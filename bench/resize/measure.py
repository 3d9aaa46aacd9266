#!/usr/bin/env python3
"""How long payments pause when a single host's table of accounts grows by itself.

  bench/resize/measure.py build/release/casbook [--accounts 1000000] [--rounds 3] [--dir DIR]
"""
import argparse
import pathlib
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))
from harness.host import Host
from harness.polling import Failure
from harness.wire import Refusal, Wire
from harness.workspace import Workspace

SPARE_PAYMENTS = 100_000


def fill_book(host: Host, accounts: int) -> None:
    """Opens that many accounts, with one payment for each pair of them."""
    file = host.folder / "payments.csv"
    with file.open("w") as rows:
        rows.write("payment_id,debit_account,credit_account,amount,ledger\n")
        rows.writelines(f"p{pair},a{2 * pair},a{2 * pair + 1},1,EUR\n" for pair in range(accounts // 2))
    host.run("ledger open b EUR --scale 2")
    host.run(f"apply b {file} --open-accounts", timeout=None)


def measure_growth(workspace: Workspace, casbook: pathlib.Path, accounts: int) -> str:
    host = Host(workspace, casbook, "b")
    # One more account makes the table three quarters full.
    host.configure_table("arena", accounts=(accounts + 1) * 4 // 3, payments=accounts // 2 + SPARE_PAYMENTS,
                         memory_max="64GiB")
    fill_book(host.start(), accounts)
    before = host.ask("status b")[0]["bytes"]
    wire = Wire(host.start_gateway("--listen", host.gateway_endpoint, "--timeout", "2m").address)
    began = time.monotonic()
    host.run("account open b last --ledger EUR")
    longest = 0.0
    for number in range(SPARE_PAYMENTS):
        has_grown = host.daemon.count("event=book_resized") != 0
        sent = time.monotonic()
        answer = wire(f"CASBOOK.PAY n{number} EUR DEBIT a0 1 CREDIT a1 1")
        if isinstance(answer, Refusal):
            raise Failure(answer)
        longest = max(longest, time.monotonic() - sent)
        if has_grown:
            break
        time.sleep(0.002)
    whole = time.monotonic() - began
    after, pause_ms = host.daemon.expect(r"event=book_resized .*bytes=(\d+) ms=(\d+)")
    return f"| {before >> 20} | {int(after) >> 20} | {int(pause_ms) / 1000:.2f} | {longest:.2f} | {whole:.2f} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("casbook", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("--accounts", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--dir", help="on the disk that counts; default: beside the command")
    options = parser.parse_args()
    if options.accounts < 2 or options.accounts % 2 != 0:
        parser.error("--accounts: expected an even number of at least 2")
    print("| MiB before | MiB after | pause s | longest payment s | whole growth s |\n|---|---|---|---|---|")
    for _ in range(options.rounds):
        with Workspace(options.dir or options.casbook.parent) as workspace:
            print(measure_growth(workspace, options.casbook, options.accounts), flush=True)


if __name__ == "__main__":
    main()
