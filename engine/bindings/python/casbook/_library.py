"""Finds libcasbook, which may be installed on the host, or bundled in a wheel."""
import ctypes
import os
import platform

CHOSEN = os.environ.get("CASBOOK_LIBRARY") or None
_BUNDLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "bundle")
# A later soname changes only the C++ interface, which this package does not call.
_SONAMES = [f"libcasbook.so.{number}" for number in range(9, 3, -1)]


def load_bundled() -> ctypes.CDLL:
    """Raises ImportError if the package has no library, or this machine cannot run it."""
    try:
        with open(os.path.join(_BUNDLE, "platform.txt")) as description:
            architecture, glibc = description.read().split()
    except OSError:
        raise ImportError("this package carries no library, unlike an unpacked wheel") from None
    try:
        return ctypes.CDLL(os.path.join(_BUNDLE, "libcasbook_bundle.so"))
    except OSError as error:
        here = " ".join([platform.system(), "on", platform.machine(), *platform.libc_ver()]).strip()
        raise ImportError(f"the wheel's library needs Linux on {architecture} with glibc {glibc} or later, "
                          f"and this is {here} ({error})") from None


def _load_installed() -> ctypes.CDLL:
    for name in [CHOSEN] if CHOSEN else _SONAMES:
        try:
            library = ctypes.CDLL(name)
        except OSError as error:
            problem = f"{error}: install casbook, which runs only on Linux, or set CASBOOK_LIBRARY"
            continue
        if not hasattr(library, "casbook_pay"):
            raise ImportError(f"{name} has no C interface: install casbook 0.2 or later")
        if not hasattr(library, "casbook_open_accounts"):
            raise ImportError(f"{name} is older than this package: install the same release of both")
        return library
    raise ImportError(problem)


def _load_preferred() -> tuple[ctypes.CDLL, str | None]:
    """A Book is always on this host, so it prefers the library that is upgraded together with the daemon."""
    try:
        return _load_installed(), None
    except ImportError as not_installed:
        if CHOSEN:
            raise
        try:
            return load_bundled(), str(not_installed)
        except ImportError as not_bundled:
            raise ImportError(f"{not_bundled}; {not_installed}") from None


library, why_not_installed = _load_preferred()
