#!/usr/bin/env python3
"""What a payment costs from Python: the same payments as in interfaces.cc.

  CASBOOK_LIBRARY=build/release/engine/libcasbook.so bench/interfaces.py [PAYMENTS]
"""
import pathlib
import statistics
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "engine/bindings/python"))
import casbook

ROUNDS, COUNT = 5, int(sys.argv[1]) if sys.argv[1:] else 40_000

with tempfile.TemporaryDirectory(dir="/dev/shm") as directory:
    book = casbook.Book.create("bench", directory, payments=1_000_000)
    book.open_ledger("EUR", 2)
    accounts = [book.open_account(str(number), "EUR").id for number in range(16)]
    seconds = []
    for first in range(0, ROUNDS * COUNT, COUNT):
        began = time.process_time()
        for n in range(first, first + COUNT):
            book.pay(casbook.Payment(str(n)).debit(accounts[n % 16], 1).credit(accounts[(n + 1) % 16], 1))
        seconds.append((time.process_time() - began) / COUNT)
    print(f"pay_from_python {statistics.median(seconds) * 1e6:.1f} us of CPU, median of {ROUNDS} rounds")
