"""A hotel in the manual's example book captures a hold, and pays its takings out in the same commit."""
from datetime import timedelta
from decimal import Decimal

from casbook import UNLIMITED, Client, Transfer

with Client("shop") as shop:
    shop.open_account("guest", "EUR", min_available_major=-500)
    shop.open_account("hotel", "EUR")  # cannot be overdrawn
    shop.pay(Transfer.hold("stay", "EUR", timedelta(days=3)).debit_major("guest", Decimal("100.00")))

    price = Decimal("79.50")
    bill = Transfer.capture("bill", "EUR", of="stay").debit_major("guest", price).credit_major("hotel", price)
    payout = Transfer.balancing("payout", "EUR").debit("hotel", UNLIMITED).credit("bank", UNLIMITED)
    print("paid out", shop.pay_linked([bill, payout])[1].moved)

    for page in shop.statement("guest"):
        for line in page.items:
            print(line.id, "available", line.effects[0].available, "held", line.effects[0].held)
