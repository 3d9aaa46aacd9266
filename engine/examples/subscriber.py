"""Pays a hundred bonuses under a lease in the manual's example book, and receives them in a subscription."""
import asyncio

from casbook import AsyncClient, PaymentView, Transfer


async def main() -> None:
    async with AsyncClient("shop") as shop:
        await shop.open_account("member", "EUR")
        start = await anext(shop.follow("now", wait=0))
        async with shop.lease("bonuses", ttl=60, wait=60) as lease:
            bonuses = [Transfer(f"gift-{n}", "EUR").debit("bank", 1).credit("member", 1) for n in range(100)]
            await asyncio.gather(*(shop.pay(bonus.guard(lease)) for bonus in bonuses))

        seen: list[PaymentView] = []
        async for page in shop.follow(start.next, accounts=["member"]):
            seen += page.items
            if len(seen) >= len(bonuses):
                break
        print(seen[-1].effects[0].available)


asyncio.run(main())
