// The error table as functions.
#include <casbook/result.h>

namespace casbook {
namespace {

struct Row {
  const char* name;
  const char* text;
  Code code;
  bool is_final;
};

constexpr Row kRows[] = {
#define CASBOOK_CODE(name, number, final, text) {#name, text, Code::name, final},
    CASBOOK_CODES(CASBOOK_CODE)
#undef CASBOOK_CODE
};

constexpr bool numbers_ascend() {
  unsigned last = 0;
  for (const Row& row : kRows) {
    if (static_cast<unsigned>(row.code) <= last) return false;
    last = static_cast<unsigned>(row.code);
  }
  return true;
}
static_assert(numbers_ascend(), "a number is used twice, or a code stands out of its order");

// Null for a number outside the table.
const Row* find(Code code) {
  for (const Row& row : kRows) {
    if (row.code == code) return &row;
  }
  return nullptr;
}

}  // namespace

const char* code_name(Code code) {
  const Row* row = find(code);
  return row ? row->name : "unknown";
}

const char* code_text(Code code) {
  const Row* row = find(code);
  return row ? row->text : "unknown";
}

// A payment id makes asking again harmless, giving up is not: an unknown code is not final.
bool code_is_final(Code code) {
  const Row* row = find(code);
  return row && row->is_final;
}

Retry code_retry(Code code) {
  switch (code) {
    case Code::book_closed:  // until its daemon is back
    case Code::slot_moving:
    case Code::group_unavailable:
    case Code::level_unavailable:
    case Code::backpressure:
    case Code::lease_held:
    case Code::wait_timeout:
    case Code::wait_cancelled:
    case Code::undone:
    case Code::outcome_unknown:
      return Retry::now;
    default:
      break;
  }
  const Row* row = find(code);
  if (!row) return Retry::now;
  return row->is_final ? Retry::never : Retry::after_change;
}

std::string Error::message() const {
  const Row* row = find(code);
  std::string out = row ? row->name : "unknown code " + std::to_string(static_cast<unsigned>(code));
  if (row) out.append(": ").append(row->text);
  std::string about = detail;
  if (payment)
    about.append(about.empty() ? "" : ", ").append("payments[" + std::to_string(*payment) + "]");
  if (posting)
    about.append(about.empty() ? "" : ", ").append("postings[" + std::to_string(*posting) + "]");
  if (!about.empty()) out.append(" (").append(about).append(")");
  return out;
}

struct BadResultAccess::Content {
  Error error;
  std::string message;
};

BadResultAccess::BadResultAccess(const Error& error)
    : content_(std::make_shared<const Content>(Content{error, error.message()})) {}
BadResultAccess::BadResultAccess(const BadResultAccess&) noexcept = default;
BadResultAccess& BadResultAccess::operator=(const BadResultAccess&) noexcept = default;
BadResultAccess::~BadResultAccess() = default;

const char* BadResultAccess::what() const noexcept { return content_->message.c_str(); }
const Error& BadResultAccess::error() const noexcept { return content_->error; }

void throw_bad_access(const Error& error) { throw BadResultAccess(error); }

}  // namespace casbook
