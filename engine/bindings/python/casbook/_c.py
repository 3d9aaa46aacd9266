"""The ctypes declarations of <casbook/c.h>. Validate every caller's value with _arguments before passing it."""
import ctypes
from ctypes import POINTER, c_char, c_char_p, c_int, c_int32, c_int64, c_uint32, c_uint64, c_void_p
from typing import Any, Callable, Literal

from ._library import library
from .errors import Error, Retry, class_of

DEBIT, CREDIT, FOREVER, NO_WAIT = 1, 2, -1, -1
HAS_MIN, HAS_MAX, SET_LIMITS, SET_FROZEN, NO_MIN = 1, 2, 4, 8, 16
KINDS = "payment", "capture", "refund", "hold", "hold_void", "hold_expiry", "hold_change", "hold_move"
KEEPS_HOLD, CLOSES_ACCOUNT = 1, 8
BALANCES: dict[Literal["debit", "credit"] | None, int] = {None: 0, "debit": 2, "credit": 4}
OVERRUN, FORKED = 150, 212


def _fields(*groups: tuple[Any, str]) -> list[tuple[str, Any]]:
    return [(name, kind) for kind, names in groups for name in names.split()]


class Sized(ctypes.Structure):
    def __init__(self, *fields: Any, **named: Any) -> None:
        super().__init__(ctypes.sizeof(self), *fields, **named)


class Account(ctypes.Structure):
    _fields_ = _fields((c_uint32, "index ledger"))


class Guard(ctypes.Structure):
    _fields_ = _fields((c_uint64, "place token"))


class Posting(ctypes.Structure):
    _fields_ = _fields((Account, "account"), (c_uint64, "side"), (c_int64, "amount"))


class LastError(Sized):
    _fields_ = _fields((c_uint32, "size code recorded replayed"), (c_uint64, "position"),
                       (c_int32, "posting payment"))


class Limits(Sized):
    _fields_ = _fields((c_uint32, "size mode"), (c_uint64, "accounts payments window_ms leases"),
                       (c_uint64, "ledgers sessions records holds"))


class Terms(Sized):
    _fields_ = _fields((c_uint32, "size flags code frozen"), (c_int64, "min_available max_available"))


class ChangeOptions(Sized):
    _fields_ = _fields((c_uint32, "size level timeout_ms unused"), (c_uint64, "unchanged_since"))


class AccountInfo(Sized):
    _fields_ = _fields((c_uint32, "size flags code frozen scale closed"),
                       (c_int64, "min_available max_available"),
                       (c_char * 48, "id"), (c_char * 24, "ledger"), (c_char * 136, "whole_id"))


class Funds(Sized):
    _fields_ = _fields((c_uint32, "size unused"), (c_int64, "available held"), (c_uint64, "position"))


class Payment(Sized):
    _fields_ = _fields((c_uint32, "size code level timeout_ms"), (c_char_p, "id reference"),
                       (POINTER(Posting), "postings"), (POINTER(Guard), "guards"),
                       (c_uint32, "posting_count guard_count"), (c_uint64 * 2, "user_data"))


class Receipt(Sized):
    _fields_ = _fields((c_uint32, "size replayed"), (c_uint64, "position available_count"),
                       (c_int64, "time_ms"), (c_int64 * 8, "available"), (c_uint32, "moved_known unused"),
                       (c_int64, "moved"))


class Result(Sized):
    _fields_ = _fields((c_uint32, "size code recorded replayed"), (c_uint64, "position available_count"),
                       (c_int64, "time_ms"), (c_int64 * 8, "available"), (c_int32, "posting unused"),
                       (c_char * 208, "message"))


class PaymentInfo(Sized):
    _fields_ = _fields((c_uint32, "size refusal kind code"), (c_uint64, "position posting_count"),
                       (c_uint64 * 2, "user_data"), (c_int64, "time_ms"), (Posting * 8, "postings"),
                       (c_char * 48, "id related"), (c_char * 144, "reference"), (c_uint64, "incarnation"),
                       (c_char * 136, "whole_id whole_related"), (c_char * 72, "user"),
                       (c_uint32, "flags unused"), (c_int64, "ttl_ms asked"), (c_char * 136, "counterparty"),
                       (c_int64, "change held_change available held"), (c_char * 72 * 8, "remote_accounts"))


class Request(Sized):
    _fields_ = _fields((c_uint32, "size kind flags unused"), (POINTER(Payment), "payment"), (c_char_p, "related"),
                       (c_int64, "ttl_ms"), (POINTER(c_int64), "amount"), (POINTER(PaymentInfo), "original"))


class HoldInfo(Sized):
    _fields_ = _fields((c_uint32, "size state"), (Account, "account"), (c_int64, "amount captured"),
                       (c_uint64, "placed ended"), (c_int64, "held remaining_ms"), (c_char * 136, "id"))


class StatementQuery(Sized):
    _fields_ = _fields((c_uint32, "size newest_first limit timeout_ms"), (c_int64, "from_ms to_ms"),
                       (c_uint64, "cursor"))


class Claim(Sized):
    _fields_ = _fields((c_uint32, "size permits"), (c_int64, "ttl_ms wait_ms"), (c_char_p, "value"))


class Grant(Sized):
    _fields_ = _fields((c_uint32, "size state"), (Guard, "guard"), (c_int64, "remaining_ms"))


def _declare(name: str, result: Any, *arguments: Any) -> Any:
    function = getattr(library, "casbook_" + name)
    function.restype, function.argtypes = result, arguments
    return function


code_name = _declare("code_name", c_char_p, c_int)
_code_retry = _declare("code_retry", c_int, c_int)
_code_is_transient = _declare("code_is_transient", c_int, c_int)
code_settles = _declare("code_settles", c_int, c_int)
_message = _declare("message", c_char_p)
_last_error = _declare("last_error", c_int, POINTER(LastError))


accounts_missed = 0  # how often a call has failed with account_missing, which a stale handle also causes


def make_error(number: int, message: bytes, details: LastError | Result) -> Error:
    global accounts_missed
    code = code_name(number).decode()
    accounts_missed += code == "account_missing"
    retry = Retry(_code_retry(number))
    kind = class_of(code, number, _code_is_transient(number), code_settles(number))
    error = kind(message.decode(errors="replace"))
    error.code, error.number, error.retry = code, number, retry
    error.position = details.position
    error.recorded, error.replayed = bool(details.recorded), bool(details.replayed)
    error.posting = None if details.posting < 0 else details.posting
    return error


def make_own_error(number: int, message: str) -> Error:
    """Returns an error that the package has found without the library."""
    return make_error(number, code_name(number) + b": " + message.encode(), LastError(posting=-1))


def _error_of(number: int) -> Error:
    message = _message()
    _last_error(last := LastError())
    error = make_error(number, message, last)
    error.payment = None if last.payment < 0 else last.payment
    return error


def _raise_unless_zero(number: int) -> None:
    if number:
        raise _error_of(number)


def _call(name: str, *arguments: Any) -> Callable[..., None]:
    function: Callable[..., None] = _declare(name, _raise_unless_zero, *arguments)
    return function


# Nothing here takes a callback: ctypes discards its exceptions, including those of signal handlers.
parse_amount = _call("parse_amount", c_char_p, c_uint32, POINTER(c_int64))
create = _call("create", c_char_p, c_char_p, POINTER(Limits), POINTER(c_void_p))
attach = _call("attach", c_char_p, c_char_p, POINTER(c_void_p))
observe = _call("observe", c_char_p, c_char_p, POINTER(c_void_p))
destroy = _call("destroy", c_char_p, c_char_p)
detach = _declare("detach", None, c_void_p)
session_open = _call("session_open", c_void_p, POINTER(c_void_p))
session_close = _declare("session_close", None, c_void_p)
ledger_scale = _call("ledger_scale", c_void_p, c_char_p, POINTER(c_uint32))
find_account = _call("find_account", c_void_p, c_char_p, POINTER(Account))
describe_account = _call("describe_account", c_void_p, Account, POINTER(AccountInfo))
balances = _call("balances", c_void_p, POINTER(Account), c_uint32, POINTER(Funds))
lookup = _call("lookup", c_void_p, c_char_p, POINTER(PaymentInfo))
lookup_hold = _call("lookup_hold", c_void_p, c_char_p, POINTER(HoldInfo))
list_accounts = _call("list_accounts", c_void_p, POINTER(AccountInfo), c_uint32, POINTER(c_uint64))
list_holds = _call("list_holds", c_void_p, POINTER(Account), POINTER(HoldInfo), c_uint32, POINTER(c_uint64))
history_array = _call("history_array", c_void_p, Account, c_uint64, c_uint32, POINTER(PaymentInfo),
                      c_uint32, POINTER(c_uint64))
find_payment = _call("find_payment", c_void_p, c_char_p, c_uint64, c_uint32, POINTER(PaymentInfo))
statement = _call("statement", c_void_p, Account, POINTER(StatementQuery), POINTER(PaymentInfo), c_uint32,
                  POINTER(c_uint32), POINTER(c_uint64))
remote_account = _call("remote_account", c_char_p, POINTER(Account))
route = _call("route", c_void_p, c_char_p, POINTER(c_uint32), POINTER(c_uint32), POINTER(c_uint32))
setting = _call("setting", c_void_p, c_char_p, c_char_p, c_uint32)
audit = _call("audit", c_void_p)
position = _call("position", c_void_p, POINTER(c_uint64))
confirm_read = _call("confirm_read", c_void_p, c_uint32, POINTER(c_uint64))
staleness = _call("staleness", c_void_p, POINTER(c_int64))
wait = _call("wait", c_void_p, c_uint64, c_uint32, c_uint32)
open_ledger = _call("open_ledger", c_void_p, c_char_p, c_uint32)
open_account = _call("open_account", c_void_p, c_char_p, c_char_p, POINTER(Terms), POINTER(Account))
open_accounts = _call("open_accounts", c_void_p, POINTER(c_char_p), c_uint32, c_char_p, POINTER(Terms))
set_change_options = _call("set_change_options", c_void_p, POINTER(ChangeOptions))
change_account = _call("change_account", c_void_p, Account, POINTER(Terms))
close_account = _call("close_account", c_void_p, Account)
reopen_account = _call("reopen_account", c_void_p, Account)
pay = _call("pay", c_void_p, POINTER(Payment), POINTER(Receipt))
pay_linked = _call("pay_linked", c_void_p, POINTER(Payment), c_uint32, POINTER(Receipt))
pay_batch = _call("pay_batch", c_void_p, POINTER(Payment), c_uint32, POINTER(Result))
submit = _call("submit", c_void_p, POINTER(Request), POINTER(Receipt))
submit_linked = _call("submit_linked", c_void_p, POINTER(Request), c_uint32, POINTER(Receipt))
void = _call("void", c_void_p, c_char_p, c_uint32, c_uint32)
lease_new = _call("lease_new", POINTER(c_void_p))
acquire = _call("acquire", c_void_p, c_void_p, c_char_p, POINTER(Claim))
lease_grant = _call("lease_grant", c_void_p, POINTER(Grant))
release = _call("release", c_void_p)
lease_free = _declare("lease_free", None, c_void_p)


class Handle:
    """Frees an object of the library with the last reference to it, and so never during a call."""

    def __init__(self, free: Callable[[c_void_p], None], make: Callable[..., None], *arguments: Any):
        self._as_parameter_, self._free = c_void_p(), free
        make(*arguments, self._as_parameter_)

    def __del__(self) -> None:
        self._free(self._as_parameter_)

    def __reduce__(self) -> str:
        raise TypeError("a book or a lease cannot be copied or pickled: attach the book in each process")


def decoded(value: bytes) -> str:
    return value.decode("utf-8", "surrogateescape")
