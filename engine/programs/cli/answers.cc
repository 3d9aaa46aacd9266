#include "cli/answers.h"

#include "base/error.h"
#include "service/requests/refusal_codes.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

// Its position is that of a commit that it tells of, not just up to where the book was looked at.
bool is_of_one_commit(const Error& error) {
  return error.position != 0 && (error.is_recorded() || error.code == Code::payment_conflict ||
                                 error.code == Code::outcome_unknown);
}

const char* retry_name(Retry retry) {
  constexpr const char* kNames[] = {"now", "after_change", "never"};
  return kNames[static_cast<size_t>(retry)];
}

// Returns what the user of the command can do about the error, or "".
std::string_view find_next_step(const Error& error) {
  switch (error.code) {
    case Code::book_missing:
      if (error.reason != base::Reason::no_book_file) return "";
      return "If the book has a journal, start its daemon, which rebuilds it. To see the books on "
             "this host, run casbook list";
    case Code::not_leader:
      if (error.reason == base::Reason::other_leader) return "Run the command on that host";
      return error.reason == base::Reason::no_leader ? "Try again after the election" : "";
    case Code::account_exists:
      // The other causes, such as two spellings of one ID, have their own remedy.
      if (!error.detail.contains(" differs in: ")) return "";
      return "To change its limits or its code, run casbook account set";
    case Code::insufficient_available:
    case Code::ceiling_exceeded:
    case Code::account_frozen:
    case Code::account_closed:
      if (!error.is_recorded()) return "";
      return "The refusal is recorded, so after you remove its cause, use a new payment ID";
    default:
      return "";
  }
}

}  // namespace

std::string message_of(const Error& error) {
  if (error.code == Code::bad_argument && !error.detail.empty()) return error.detail;
  if (error.reason == base::Reason::verbatim) return error.detail;
  Error shown = error;
  shown.posting.reset();  // who types a command knows accounts
  return shown.message();
}

void add_refusal(Json& object, const Error& error) {
  object["outcome"] = code_name(error.code);
  object["final"] = error.is_final();
  object["retry"] = retry_name(error.retry());
  if (error.posting) object["posting"] = *error.posting;
  object["detail"] = error.detail.empty() ? code_text(error.code) : error.detail;
  if (error.position == 0) return;
  object["recorded"] = error.is_recorded();
  object["replayed"] = error.replayed;
  object["position"] = std::to_string(error.position);
  if (error.time_ms != 0) object["time"] = format_time(error.time_ms);
}

static ExitCode report_refusal(const Common& common, const Error& error, const std::string& names,
                               Json subject) {
  std::string message = message_of(error);
  if (!names.empty()) message += ": " + names;
  if (is_of_one_commit(error)) message += ", at position " + std::to_string(error.position);
  if (error.replayed) message += ". This is the stored result of an earlier attempt";
  if (subject.contains("paid_as"))
    message += ". A retry has since paid this order as " + subject["paid_as"].get<std::string>() + ", so do not send it again";
  else if (const auto step = find_next_step(error); !step.empty()) message.append(". ").append(step);
  print_error(message);
  if (common.json) {
    add_refusal(subject, error);
    print(json_line(subject));
  }
  return exit_code_of(error.code);
}

ExitCode refuse(const Common& common, const Error& error, Json subject) {
  std::string names;
  if (subject.contains("account")) names = "account " + subject["account"].get<std::string>();
  // With the last two codes, what is missing has another ID, which the detail names.
  if (subject.contains("id") && error.code != Code::bad_argument &&
      error.code != Code::payment_missing && error.code != Code::hold_missing)
    names += (names.empty() ? "payment ID " : ", payment ID ") + subject["id"].get<std::string>();
  return report_refusal(common, error, names, std::move(subject));
}

ExitCode refuse_payment(const Common& common, const Error& error, Json subject) {
  const ExitCode code = refuse(common, error, std::move(subject));
  const bool is_open = code == ExitCode::refused ? !service::is_declined(error) : code_is_transient(error.code);
  return is_open ? ExitCode::outcome_unknown : code;
}

ExitCode refuse_unreached(const Common& common, const Error& error, Json subject) {
  const ExitCode code = refuse_payment(common, error, std::move(subject));
  return error.code == Code::io_error ? ExitCode::outcome_unknown : code;
}

ExitCode refuse_about(const Common& common, const Error& error, const std::string& kind,
                      const std::string& name) {
  const bool is_named = error.code == Code::account_missing || error.code == Code::past_missing ||
                        error.code == Code::payment_missing;
  const bool needs_name = exit_code_of(error.code) == ExitCode::refused && !is_named;
  return report_refusal(common, error, needs_name ? kind + " " + name : "", Json::object());
}

ExitCode refuse_usage(const Common& common, std::string detail) {
  return refuse(common, Error{.code = Code::bad_argument, .detail = std::move(detail)});
}

}  // namespace casbook::cli
