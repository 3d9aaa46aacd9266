"""Some of the flat requests that only the command sends. Each returns its answer, or a Refusal."""
import flat
from flat import COMMAND, numbers, text

from harness.wire import Refusal

LIST_ACCOUNTS, SUM_TURNOVER, READ_MOVEMENTS, SEARCH_PAYMENTS, INSPECT_PAYMENT = 1, 2, 3, 5, 6
FIND_ANSWERS, SCAN_IDS, READ_TAGGED, LIST_FILE_TAGS, READ_FILE_BLOCKS, WRITE_FILE_BLOCKS = range(11, 17)


def ask(wire, kind, fields=b"", read=lambda answer: answer, **head):
    outcome = flat.ask(wire, numbers(COMMAND, kind) + fields, **head)
    return outcome if isinstance(outcome, Refusal) else read(outcome)


def find_answers(wire, *ids):
    """Returns for each ID None, or whether it was executed, its refusal, position, time, content and slot."""
    def read_answer(answer):
        return [answer.number() for _ in range(5)] + [answer.optional(answer.number)]

    return ask(wire, FIND_ANSWERS, numbers(len(ids)) + b"".join(map(text, ids)),
               lambda answer: [answer.optional(lambda: read_answer(answer)) for _ in range(answer.number())])


def read_file_blocks(wire, series, index, count):
    return ask(wire, READ_FILE_BLOCKS, numbers(int(series), index, count),
               lambda answer: [(answer.number(), answer.text())[1] for _ in range(answer.number())])


def write_file_blocks(wire, series, index, blocks, **head):
    """Returns 0 if the blocks were written."""
    return ask(wire, WRITE_FILE_BLOCKS, numbers(int(series), index) + text(blocks), lambda _: 0, **head)
