// What a subcommand says when the book said no, or could not be asked.
#pragma once

#include <string>

#include <casbook/book.h>
#include <casbook/session.h>

#include "cli/menu.h"
#include "service/asked_to_write.h"
#include "shared/output.h"

namespace casbook::cli {

// "code: sentence (detail)"; of a bad argument only the detail, which names it.
std::string message_of(const Error& error);
// Says it on stderr, whether trying again can help included, and with --json as an object on
// stdout too: outcome, final, retry (now, after_change, never), detail, and of what the book judged
// position (Error), recorded, replayed, and time; `posting` where one was the cause. What `subject`
// holds stands before them, its `account` and `id` in the message too.
ExitCode refuse(const Common& common, const Error& error, Json subject = Json::object());
// As refuse(). If the book refused, the message on stderr names what the request was about, such as
// "lease settlement", unless the error already does.
ExitCode refuse_about(const Common& common, const Error& error, const std::string& kind,
                      const std::string& name);
// As refuse(), for a command that pays. Status 1 then means that the payment is declined.
ExitCode refuse_payment(const Common& common, const Error& error, Json subject = Json::object());
// The same if the book could not be opened. An earlier attempt may have reached it.
ExitCode refuse_unreached(const Common& common, const Error& error, Json subject = Json::object());
ExitCode refuse_usage(const Common& common, std::string detail);
void add_refusal(Json& object, const Error& error);

}  // namespace casbook::cli
