"""Confirms the doubts for which `casbook apply` has refused a file."""
import shlex

from payment_files import proposed_words


def has_doubts(stderr: str) -> bool:
    return "casbook: doubt: " in stderr


def confirming_options(stderr: str) -> str:
    """Returns the options that the refusal has added to a command without them."""
    assert has_doubts(stderr), stderr
    words = proposed_words(stderr)
    return shlex.join(words[words.index("--accept" if "--accept" in words else "--repeats"):])
