"""Lets a test skip the thousands of restarts that would use up a book's terms."""
import ctypes

TERMS = 32767


def skip_to_term(host, term):
    """Stops the daemon and clears the memory, so that the next start opens a term after this one."""
    host.daemon.stop()
    host.clear_shm()
    checksum = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
    checksum.argtypes = ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64
    checksum.restype = ctypes.c_uint64
    file = host.journal / "state"
    old = file.read_bytes()
    state = old[:24] + term.to_bytes(8, "little") + old[32:64]
    state += checksum(state, len(state), int.from_bytes(state[:8], "little")).to_bytes(8, "little")
    file.write_bytes(state.ljust(4096, b"\0"))
