"""Turns the results of the C interface into the values of the package."""
import math

from . import _c
from ._attachment import Attachment
from .errors import Error
from .values import Account, Hold, PaymentInfo, Posting, Receipt

_KINDS = dict(enumerate(_c.KINDS))
_HOLD_STATES = dict(enumerate(["open", "captured", "voided", "expired"], 1))


def decode_account(info: _c.AccountInfo) -> Account:
    return Account(_c.decoded(info.whole_id), _c.decoded(info.ledger), info.scale,
                   info.min_available if info.flags & _c.HAS_MIN else None,
                   info.max_available if info.flags & _c.HAS_MAX else None,
                   info.code, bool(info.frozen & 1), bool(info.frozen & 2), bool(info.closed))


def decode_receipt(receipt: _c.Receipt | _c.Result) -> Receipt:
    decoded = Receipt(receipt.position, receipt.time_ms, bool(receipt.replayed),
                      tuple(receipt.available[:receipt.available_count]))
    if isinstance(receipt, _c.Receipt) and receipt.moved_known:
        decoded.moved = receipt.moved
    return decoded


def decode_result(result: _c.Result) -> Receipt | Error:
    return _c.make_error(result.code, result.message, result) if result.code else decode_receipt(result)


def decode_hold(book: Attachment, info: _c.HoldInfo) -> Hold:
    hold = Hold(_id_of(book, info.account), _HOLD_STATES[info.state], info.amount, info.captured, info.placed,
                info.ended or None)
    hold.id = _c.decoded(info.id)
    hold.held = info.held
    hold.remaining = _seconds(info.remaining_ms)
    return hold


def decode_payment(book: Attachment, info: _c.PaymentInfo) -> PaymentInfo:
    postings = tuple(Posting(_c.decoded(remote.value) or _id_of(book, each.account),
                             "debit" if each.side == _c.DEBIT else "credit", each.amount)
                     for each, remote in zip(info.postings[:info.posting_count], info.remote_accounts))
    refusal = _c.code_name(info.refusal).decode() if info.refusal else None
    # A refused change or void of a hold has a record, but no postings.
    kind = _KINDS.get(info.kind) if postings or info.whole_related else None
    decoded = PaymentInfo(_c.decoded(info.whole_id), refusal, info.position, info.time_ms, postings, kind,
                          _c.decoded(info.whole_related), _c.decoded(info.reference), info.code,
                          info.user_data[1] << 64 | info.user_data[0])
    decoded.incarnation = info.incarnation
    decoded.user = _c.decoded(info.user)
    decoded.keeps_hold = bool(info.flags & _c.KEEPS_HOLD)
    decoded.balanced = next((side for side, flag in _c.BALANCES.items() if info.flags & flag), None)
    decoded.closes_account = bool(info.flags & _c.CLOSES_ACCOUNT)
    decoded.asked = info.asked or None
    decoded.ttl = _seconds(info.ttl_ms) or None
    decoded.counterparty = _c.decoded(info.counterparty) or None
    return decoded


def decode_line(book: Attachment, info: _c.PaymentInfo) -> PaymentInfo:
    line = decode_payment(book, info)
    line.amount = info.change + info.held_change
    line.change = info.change
    line.held_change = info.held_change
    line.available = info.available
    line.held = info.held if info.held >= 0 else None
    return line


def _id_of(book: Attachment, account: _c.Account) -> str:
    return _c.decoded(book.describe(account).whole_id)


def _seconds(duration_ms: int) -> float:
    return math.inf if duration_ms == _c.FOREVER else duration_ms / 1000
