"""Loads the native extension when the first client opens. It is installed with libcasbook, not with this package."""
import ctypes
import os
from importlib.machinery import ExtensionFileLoader, ModuleSpec
from types import ModuleType
from typing import TYPE_CHECKING

from . import _c

__all__ = ["load", "native"]

_INTERFACE = 1  # kInterface in native/module.cc
_NAME = "casbook._native"

if TYPE_CHECKING:
    from . import _native as native
else:
    native = ModuleType(_NAME)


def load() -> None:
    """Fills `native` with the extension's functions, or raises ImportError."""
    if not hasattr(native, "INTERFACE"):
        vars(native).update(vars(_import(os.path.join(_find_library_folder(), "casbook", "casbook_python.abi3.so"))))


def _import(path: str) -> ModuleType:
    import sysconfig

    if sysconfig.get_config_var("Py_GIL_DISABLED"):
        raise ImportError("casbook.Client does not support the free-threaded build of Python")
    if not os.path.exists(path):
        raise ImportError(f"casbook.Client needs {path}: install casbook from its packages, or build it again with "
                          "Python's headers installed (libpython3-dev)")
    loader = ExtensionFileLoader(_NAME, path)
    module = loader.create_module(ModuleSpec(_NAME, loader, origin=path))
    # The extension of release 0.4 has the same interface, but lacks later additions.
    if module.INTERFACE != _INTERFACE or not hasattr(module, "wait_for_loss"):
        raise ImportError(f"{path} does not match this Python package: install the same release of both")
    return module


def _find_library_folder() -> str:
    """Asks the kernel, because the name by which the library was loaded may be relative or a link."""
    address = ctypes.cast(_c.code_name, ctypes.c_void_p).value or 0
    with open("/proc/self/maps", "rb") as mappings:
        for line in mappings:
            span, *_, path = line.split(maxsplit=5)
            start, end = span.split(b"-")
            if int(start, 16) <= address < int(end, 16):
                return os.path.dirname(os.fsdecode(path))
    raise ImportError("casbook.Client cannot find libcasbook in /proc/self/maps")
