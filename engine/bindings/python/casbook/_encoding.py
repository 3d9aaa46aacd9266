"""Turns payments and requests into the structs of the C interface."""
import ctypes
from decimal import Decimal
from typing import Callable, NamedTuple, Sequence
from uuid import UUID

from . import _c
from ._arguments import (INT64, NOT_NEGATIVE, POSITIVE, UINT32, Amount, Duration, decimal_amount, identifier,
                         milliseconds, text, whole, whole_amount)
from ._attachment import Attachment
from ._decoding import decode_payment
from .errors import BadArgument
from .payment import Payment
from .request import Request
from .values import Level, PaymentInfo, Posting

_SIDES = {"debit": _c.DEBIT, "credit": _c.CREDIT}
_LEVELS, _UINT128 = range(len(Level)), range(2**128)


class Until(NamedTuple):
    level: int
    timeout_ms: int


def encode_until(level: Level, timeout: Duration) -> Until:
    # In C, a timeout of 0 selects the default.
    return Until(whole(level, "level", _LEVELS), milliseconds(timeout, "timeout", UINT32) or 1)


def encode_limits(min_available: Amount | None, max_available: Amount | None,
                  find_scale: Callable[[], int]) -> _c.Terms:
    terms = _c.Terms(_c.SET_LIMITS)
    terms.flags |= _c.NO_MIN if min_available is None else _c.HAS_MIN
    if min_available is not None:
        terms.min_available = _minor_units(min_available, find_scale, "min_available", INT64)
    if max_available is not None:
        terms.flags |= _c.HAS_MAX
        terms.max_available = _minor_units(max_available, find_scale, "max_available", INT64)
    return terms


def encode_payment(book: Attachment, payment: Payment, until: Until) -> _c.Payment:
    if not isinstance(payment, Payment):
        raise BadArgument(f"payment: expected a Payment, not {payment!r:.80}")
    postings = _encode_postings(book, payment.postings)
    guards = [lease._guard() for lease in payment.guards]
    user_data = payment.user_data.int if isinstance(payment.user_data, UUID) else payment.user_data
    high, low = divmod(whole(user_data, "user_data", _UINT128), 2**64)
    return _c.Payment(whole(payment.code, "code", UINT32), *until,
                      identifier(payment.id, "id"), text(payment.reference, "reference"),
                      (_c.Posting * len(postings))(*postings),
                      (_c.Guard * len(guards))(*guards) if guards else None,
                      len(postings), len(guards), (low, high))


def encode_request(book: Attachment, request: Payment | Request, until: Until) -> _c.Request:
    if not isinstance(request, Request):
        request = Request(request)
    encoded = _c.Request(*_encode_terms(request))
    encoded.payment = ctypes.pointer(encode_payment(book, request.payment, until))
    if request.ttl is not None:
        encoded.ttl_ms = milliseconds(request.ttl, "ttl", POSITIVE)
    if isinstance(request.related, PaymentInfo):
        _set_original(book, encoded, request.related, until)
    elif request.related is not None:
        encoded.related = identifier(request.related, "of" if request.kind == "refund" else "hold")
    if request.amount is not None:
        amount = _minor_units(request.amount, lambda: _find_related_scale(book, encoded, until), "amount", POSITIVE)
        encoded.amount = ctypes.pointer(ctypes.c_int64(amount))
    return encoded


def _minor_units(amount: Amount, find_scale: Callable[[], int], argument: str, allowed: range) -> int:
    if isinstance(amount, Decimal):
        return decimal_amount(amount, find_scale(), argument, allowed)
    return whole_amount(amount, argument, allowed)


def _encode_postings(book: Attachment, postings: Sequence[Posting]) -> list[_c.Posting]:
    return [_c.Posting(book.find_for_posting(account), _SIDES.get(side, 0),
                       _minor_units(amount, lambda: book.scale_of(book.find(account)), "amount", NOT_NEGATIVE))
            for account, side, amount in postings]


def _encode_terms(terms: Request | PaymentInfo) -> tuple[int, int]:
    """Returns the kind and the flags."""
    if terms.kind not in _c.KINDS:
        raise BadArgument(f"kind: expected one of {', '.join(_c.KINDS)}, not {terms.kind!r:.80}")
    if terms.balanced not in _c.BALANCES:
        raise BadArgument(f'balanced: expected "debit", "credit" or None, not {terms.balanced!r:.80}')
    flags = _c.BALANCES[terms.balanced]
    if terms.keeps_hold:
        flags |= _c.KEEPS_HOLD
    if terms.closes_account:
        flags |= _c.CLOSES_ACCOUNT
    return _c.KINDS.index(terms.kind), flags


def _set_original(book: Attachment, request: _c.Request, info: PaymentInfo, until: Until) -> None:
    if info.refusal or info.kind not in ("payment", "capture"):
        raise BadArgument("of: expected an executed payment or capture, with its postings")
    kind, flags = _encode_terms(info)
    high, low = divmod(info.user_data, 2**64)
    request.related = text(info.id, "of")
    if info.counterparty:
        # Only the record has the handles under which this group has booked the postings.
        _c.find_payment(book.handle, request.related, info.position, until.timeout_ms, found := _c.PaymentInfo())
        request.original = ctypes.pointer(found)
        return
    request.original = ctypes.pointer(_c.PaymentInfo(
        kind=kind, code=info.code, position=info.position, posting_count=len(info.postings), user_data=(low, high),
        time_ms=info.time_ms, postings=tuple(_encode_postings(book, info.postings)),
        reference=text(info.reference, "of"), incarnation=info.incarnation, whole_id=request.related,
        whole_related=text(info.related, "of"), flags=flags, asked=whole(info.asked or 0, "of.asked", NOT_NEGATIVE)))


def _find_related_scale(book: Attachment, request: _c.Request, until: Until) -> int:
    """Returns the scale of the hold that a request changes, or of the payment that it refunds."""
    if request.kind != _c.KINDS.index("refund"):
        _c.lookup_hold(book.handle, request.related, hold := _c.HoldInfo())
        return book.scale_of(hold.account)
    if not request.original:
        # Payments in different ledgers may have used the ID, so the book has to refund the one that gave the scale.
        _c.find_payment(book.handle, request.related, 0, until.timeout_ms, found := _c.PaymentInfo())
        if not found.refusal and not found.posting_count:
            raise _c.make_own_error(_c.OVERRUN, "a Decimal amount needs the record of the payment to refund")
        _set_original(book, request, decode_payment(book, found), until)
    return book.scale_of(request.original.contents.postings[0].account)
