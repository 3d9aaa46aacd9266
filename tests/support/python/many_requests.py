"""Sends many requests without a round trip for each."""
import asyncio

from casbook import AsyncClient, Level


def open_async_client(host, level="durable", **options):
    return AsyncClient(host.book, directory=host.shm, level=Level[level.upper()], **options)


def pay_together(host, transfers, level="durable", **options):
    """Returns the receipt or the error of each transfer. They can take effect in any order."""
    async def pay_all():
        async with open_async_client(host, level, **options) as client:
            return await asyncio.gather(*map(client.pay, transfers), return_exceptions=True)

    return asyncio.run(pay_all())


def import_accounts(host, ids):
    file = host.folder / "accounts.csv"
    file.write_text("account,ledger\n" + "".join(f"{id},EUR\n" for id in ids))
    host.run(f"account import {host.book} {file}")
