#include "daemon/runtime/control_socket.h"

#include "arena/arena.h"
#include "arena/local_socket.h"
#include "base/clock.h"
#include "base/error.h"

namespace casbook::daemon {

using arena::OsFile;
using base::bad_argument;

namespace {

// For the line that is asked with, and for taking the answer.
constexpr int64_t kPatienceNs = 2'000'000'000;

// Up to the first newline. Nothing: it did not come, or there is no end to it.
std::optional<std::string> read_line(const OsFile& socket, size_t bytes_max, int64_t until_ns) {
  std::string line;
  char bytes[1024];
  while (line.size() <= bytes_max) {
    const size_t count =
        arena::receive_some(socket, std::as_writable_bytes(std::span(bytes)), until_ns);
    if (count == 0) return std::nullopt;
    line.append(bytes, count);
    if (const size_t end = line.find('\n'); end != line.npos) return line.substr(0, end);
  }
  return std::nullopt;
}

bool write_all(const OsFile& socket, std::string_view text, int64_t until_ns) {
  return arena::send_all(socket, std::as_bytes(std::span(text)), until_ns);
}

std::string line_of(const Json& object) {
  return object.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

Json refusal(const Error& error) {
  Json line{{"ok", false},
            {"code", code_name(error.code)},
            {"number", static_cast<uint16_t>(error.code)},
            {"detail", error.detail}};
  if (const auto reason = base::reason_name(error.reason); !reason.empty()) line["reason"] = reason;
  return line;
}

}  // namespace

// --- commands ------------------------------------------------------------------------------------

std::string ControlCommands::answer(const std::string& line, const MustStop& must_stop) const {
  const Json request = Json::parse(line, nullptr, false);
  if (!request.is_object() || !request.contains("command") || !request["command"].is_string())
    return line_of(refusal(bad_argument("expected a line like {\"command\": \"NAME\"}")));
  const auto& name = request["command"].get_ref<const std::string&>();
  const auto found = handlers_.find(name);
  if (found == handlers_.end()) {
    std::string known;
    for (const auto& [each, handler] : handlers_) known += (known.empty() ? "" : ", ") + each;
    return line_of(refusal(base::error_for(base::Reason::unknown_command, "", known)));
  }
  Result<Json> done = found->second(request, must_stop);
  if (!done) return line_of(refusal(done.error()));
  (*done)["ok"] = true;
  return line_of(*done);
}

Result<std::string> control_path(const std::string& directory, const std::string& book) {
  auto path = arena::book_path(directory, book);
  if (!path) return path.error();
  *path += ".control";
  if (auto fits = arena::check_socket_path(*path); !fits) return fits.error();
  return path;
}

// --- the daemon's end ----------------------------------------------------------------------------

ControlSocket::ControlSocket(std::string path, ControlCommands commands)
    : path_(std::move(path)), commands_(std::move(commands)) {}

Result<std::unique_ptr<ControlSocket>> ControlSocket::open(const std::string& path,
                                                           ControlCommands commands) {
  std::unique_ptr<ControlSocket> control(new ControlSocket(path, std::move(commands)));
  auto listener = arena::listen_at(path, kConnectionsMax);
  if (!listener) return listener.error();
  auto acceptor =
      Acceptor::begin(*std::move(listener), {.connections_max = kConnectionsMax},
                      [raw = control.get()](OsFile socket, const Acceptor::MustStop& must_stop) {
                        raw->serve(socket, must_stop);
                      });
  if (!acceptor) return acceptor.error();
  control->acceptor_ = *std::move(acceptor);
  return control;
}

ControlSocket::~ControlSocket() {
  if (!acceptor_) return;
  acceptor_.reset();
  (void)unlink(path_.c_str());
}

void ControlSocket::serve(const OsFile& socket, const Acceptor::MustStop& must_stop) const {
  const auto line = read_line(socket, kLineBytesMax, base::monotonic_ns() + kPatienceNs);
  if (!line) return;
  const std::string answer =
      commands_.answer(*line, must_stop);  // may take as long as it was asked to
  (void)write_all(socket, answer, base::monotonic_ns() + kPatienceNs);
}

// --- the other end -------------------------------------------------------------------------------

namespace {

// The number says which code, so that exit codes are those of any other command.
Error error_of(const Json& answer) {
  Error error{.code = Code::io_error, .detail = "malformed reply from the daemon"};
  if (!answer.is_object()) return error;
  if (const auto number = answer.find("number");
      number != answer.end() && number->is_number_unsigned())
    error.code = static_cast<Code>(number->get<uint16_t>());
  if (const auto detail = answer.find("detail"); detail != answer.end() && detail->is_string())
    error.detail = detail->get<std::string>();
  if (const auto reason = answer.find("reason"); reason != answer.end() && reason->is_string())
    error.reason = base::find_reason(reason->get<std::string>());
  return error;
}

}  // namespace

Result<Json> ask_daemon(const std::string& path, const Json& request, int64_t timeout_ms) {
  constexpr size_t kAnswerBytesMax = 1 << 20;
  auto socket = arena::connect_to(path);
  if (!socket) return socket.error();
  const int64_t until =
      base::monotonic_ns() + std::min(timeout_ms, INT64_MAX / 2 / base::kNsPerMs) * base::kNsPerMs;
  if (!write_all(*socket, line_of(request), until))
    return Error{.code = Code::io_error,
                 .detail = "the daemon at " + path + " closed the connection"};
  const auto line = read_line(*socket, kAnswerBytesMax, until);
  if (!line)
    return Error{.code = base::monotonic_ns() < until ? Code::outcome_unknown : Code::wait_timeout,
                 .detail = "no reply from the daemon at " + path};
  Json answer = Json::parse(*line, nullptr, false);
  const bool is_done = answer.is_object() && answer.value("ok", Json()) == Json(true);
  return is_done ? Result<Json>(std::move(answer)) : error_of(answer);
}

}  // namespace casbook::daemon
