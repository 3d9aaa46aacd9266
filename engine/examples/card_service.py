"""A card service with concurrent customers. Usage: card_service.py BOOK_OR_URL CUSTOMERS ORDERS"""
import asyncio
import sys
from datetime import timedelta

from casbook import AsyncClient, Paid, Transfer


class CardService:
    """Each method returns a durable receipt, or raises Declined or Unresolved. The client does the retries."""

    def __init__(self, client: AsyncClient) -> None:
        self.client = client

    async def authorize(self, order: str, card: str, cents: int) -> Paid:
        return await self.client.pay(Transfer.hold(f"{order}-auth", "EUR", timedelta(days=7)).debit(card, cents))

    async def capture(self, order: str, card: str, cents: int) -> Paid:
        fee = cents // 50
        sale = Transfer.capture(f"{order}-sale", "EUR", of=f"{order}-auth")
        return await self.client.pay(sale.debit(card, cents).credit("shop", cents - fee).credit("fees", fee))

    async def refund(self, order: str, card: str, cents: int) -> Paid:
        refund = Transfer.refund(f"{order}-refund", "EUR", of=f"{order}-sale")
        return await self.client.pay(refund.debit("shop", cents).credit(card, cents))


async def serve_customer(cards: CardService, customer: int, orders: int) -> None:
    card = f"card-{customer}"
    for number in range(orders):
        order = f"order-{customer}-{number}"
        await cards.authorize(order, card, 1000)
        await cards.capture(order, card, 800)
        await cards.refund(order, card, 100)


async def main(book: str, customers: int, orders: int) -> None:
    async with AsyncClient(book) as client:
        cards = CardService(client)
        await asyncio.gather(*(serve_customer(cards, customer, orders) for customer in range(customers)))


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    asyncio.run(main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3])))
