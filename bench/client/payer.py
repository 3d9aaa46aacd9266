"""Measures payments from Python. The book has the ledger EUR and the unlimited accounts a0 to a999.

  payer.py BOOK memory COUNT              prints the process's CPU nanoseconds for each payment of one thread
  payer.py BOOK durable CALLERS SECONDS   prints the payments per second of that many asyncio tasks
"""
import asyncio
import itertools
import sys
import time

import casbook

ACCOUNTS = [f"a{number}" for number in range(1000)]
FIRST_ID = time.time_ns()
WARM_UP_COUNT = 2000


def make_transfer(n: int) -> casbook.Transfer:
    return casbook.Transfer(FIRST_ID + n, "EUR").debit(ACCOUNTS[n % 1000], 1).credit(ACCOUNTS[(7 * n + 1) % 1000], 1)


def pay_in_turn(client: casbook.Client, numbers: range) -> None:
    for n in numbers:
        client.pay(make_transfer(n))


def measure_cpu_ns(book: str, count: int) -> float:
    with casbook.Client(book, level=casbook.Level.MEMORY) as client:
        pay_in_turn(client, range(WARM_UP_COUNT))
        start_ns = time.process_time_ns()
        pay_in_turn(client, range(WARM_UP_COUNT, WARM_UP_COUNT + count))
        return (time.process_time_ns() - start_ns) / count


async def measure_rate(book: str, callers: int, seconds: float) -> float:
    client = casbook.AsyncClient(book)
    numbers = itertools.count()
    start = time.monotonic()

    async def keep_paying() -> None:
        while time.monotonic() - start < seconds:
            await client.pay(make_transfer(next(numbers)))

    await asyncio.gather(*(keep_paying() for _ in range(callers)))
    return next(numbers) / (time.monotonic() - start)


def main(words: list[str]) -> None:
    if len(words) == 3 and words[1] == "memory":
        print(round(measure_cpu_ns(words[0], int(words[2]))))
    elif len(words) == 4 and words[1] == "durable":
        print(round(asyncio.run(measure_rate(words[0], int(words[2]), float(words[3])))))
    else:
        sys.exit(__doc__)


main(sys.argv[1:])
