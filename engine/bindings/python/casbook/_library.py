"""Finds the file of the native extension, which may be installed with libcasbook, or bundled in a wheel."""
import ctypes
import os
import platform

CHOSEN = os.environ.get("CASBOOK_LIBRARY") or None
if CHOSEN and "/" in CHOSEN:
    CHOSEN = os.path.abspath(CHOSEN)  # The program may change its directory before it opens a client.

_BUNDLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "bundle")
# Any soname will do, because this package calls only the extension beside the library.
_SONAMES = [f"libcasbook.so.{number}" for number in range(9, 3, -1)]


def find_bundled_extension() -> str:
    """Raises ImportError if the package has no library, or this machine cannot run it."""
    try:
        with open(os.path.join(_BUNDLE, "platform.txt")) as description:
            architecture, glibc = description.read().split()
    except OSError:
        raise ImportError("this package carries no library, unlike an unpacked wheel") from None
    try:
        return ctypes.CDLL(os.path.join(_BUNDLE, "libcasbook_bundle.so"))._name
    except OSError as error:
        here = " ".join([platform.system(), "on", platform.machine(), *platform.libc_ver()]).strip()
        raise ImportError(f"the wheel's library needs Linux on {architecture} with glibc {glibc} or later, "
                          f"and this is {here} ({error})") from None


def find_installed_extension() -> str:
    """Loads libcasbook, which the extension needs. Raises ImportError if that fails."""
    for name in [CHOSEN] if CHOSEN else _SONAMES:
        try:
            function = ctypes.CDLL(name).casbook_code_name
        except (OSError, AttributeError) as error:
            problem = f"{error}: install casbook, which runs only on Linux, or set CASBOOK_LIBRARY"
            continue
        folder = _find_folder(ctypes.cast(function, ctypes.c_void_p).value or 0)
        return os.path.join(folder, "casbook", "casbook_python.abi3.so")
    raise ImportError(problem)


def _find_folder(address: int) -> str:
    """Asks the kernel, because the name by which the library was loaded may have no folder, or be a link."""
    with open("/proc/self/maps", "rb") as mappings:
        for line in mappings:
            span, *_, path = line.split(maxsplit=5)
            start, end = span.split(b"-")
            if int(start, 16) <= address < int(end, 16):
                return os.path.dirname(os.fsdecode(path))
    raise ImportError("casbook.Client cannot find libcasbook in /proc/self/maps")
