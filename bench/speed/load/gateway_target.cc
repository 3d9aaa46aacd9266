// Executes requests through casbook's gateway, as a user who has logged in. A batch is a pipeline.
#include <fstream>
#include <sstream>
#include <stdexcept>

#include "base/clock.h"
#include "speed/load/resp_connection.h"
#include "speed/load/resp_writer.h"
#include "speed/load/target.h"

namespace casbook::load {
namespace {

// The default of gateway.max_arguments allows no more in one CASBOOK.PAYBATCH.
constexpr size_t kPieceRequests = 255;
constexpr uint32_t kHoldTtlMs = kHoldTtl / std::chrono::milliseconds(1);

template <class T>
std::span<T> cut_piece(std::span<T> all, size_t first) {
  return all.subspan(first, std::min(kPieceRequests, all.size() - first));
}

[[noreturn]] void reject_reply(const RespItem& item) {
  throw std::runtime_error("unexpected reply from the gateway: " + std::string(item.text));
}

int64_t parse_cents(std::string_view amount) {
  std::string digits(amount);
  std::erase(digits, '.');
  return std::stoll(digits);
}

void write_paybatch(RespWriter& out, std::span<const Request> requests) {
  out.begin_command(3 + 4 * requests.size());
  out.add_words("CASBOOK.PAYBATCH", "EUR", requests.size());
  for (const Request& request : requests)
    out.add_words(request.id, request.from, request.to, Cents{request.cents});
}

void write_request(RespWriter& out, const Request& request) {
  const Cents amount{request.cents};
  switch (request.kind) {
    case Kind::pay:
      return out.add_command("CASBOOK.PAY", request.id, "EUR", "DEBIT", request.from, amount,
                             "CREDIT", request.to, amount);
    case Kind::hold:
      return out.add_command("CASBOOK.HOLD", request.id, "EUR", "DEBIT", request.from, amount,
                             "TTL", kHoldTtlMs);
    case Kind::capture:
      return out.add_command("CASBOOK.CAPTURE", request.id, "EUR", "OF", request.original, "DEBIT",
                             request.from, amount, "CREDIT", request.to,
                             Cents{request.cents - kFeeCents}, "CREDIT", kFeeAccount,
                             Cents{kFeeCents});
    case Kind::refund:
      return out.add_command("CASBOOK.REFUND", request.id, "EUR", "OF", request.original);
    case Kind::balance:
      return out.add_command("CASBOOK.BALANCE", request.from);
    default:
      throw std::runtime_error("the target gateway takes only plain payments and the card flow");
  }
}

class GatewayTarget final : public Target {
 public:
  GatewayTarget(std::string endpoint, std::string password, const GatewayOptions& options)
      : endpoint_(std::move(endpoint)),
        password_(std::move(password)),
        uses_paybatch_(options.uses_paybatch),
        patience_ms_(options.patience_ms) {
    log_in(0);
  }

  void execute(std::span<const Request> requests, std::span<Answer> answers) override {
    CASBOOK_ASSERT(!requests.empty() && requests.size() == answers.size());
    if (patience_ms_ == 0) return exchange(requests, answers);
    const int64_t deadline_ns = base::monotonic_ns() + patience_ms_ * base::kNsPerMs;
    try {
      if (!connection_) log_in(deadline_ns);
      connection_->set_deadline(deadline_ns);
      exchange(requests, answers);
    } catch (const DeadlinePassed&) {
      connection_.reset();
      fail("client_timeout");
    }
  }

 private:
  void log_in(int64_t deadline_ns) {
    connection_ = std::make_unique<RespConnection>(endpoint_);
    connection_->set_deadline(deadline_ns);
    writer_.add_command("AUTH", password_);
    if (patience_ms_ == 0)
      writer_.add_command("CASBOOK.LEVEL", "durable");
    else
      writer_.add_command("CASBOOK.LEVEL", "durable", "TIMEOUT", patience_ms_ / 2);
    connection_->send(writer_.take());
    expect_ok();
    expect_ok();
  }

  void exchange(std::span<const Request> requests, std::span<Answer> answers) {
    if (uses_paybatch_ && requests[0].kind == Kind::pay) return pay_in_batches(requests, answers);
    for (size_t first = 0; first < requests.size(); first += kPieceRequests) {
      for (const Request& request : cut_piece(requests, first)) write_request(writer_, request);
      connection_->send(writer_.take());
    }
    for (size_t i = 0; i < requests.size(); ++i) answers[i] = read_answer(requests[i].kind);
  }

  void expect_ok() {
    const RespItem reply = connection_->read();
    if (reply.text != "OK") reject_reply(reply);
  }

  void pay_in_batches(std::span<const Request> requests, std::span<Answer> answers) {
    for (size_t first = 0; first < requests.size(); first += kPieceRequests) {
      write_paybatch(writer_, cut_piece(requests, first));
      connection_->send(writer_.take());
    }
    for (size_t first = 0; first < answers.size(); first += kPieceRequests) {
      const std::span<Answer> piece = cut_piece(answers, first);
      const RespItem head = connection_->read();
      const bool has_results = head.type == '*' && head.number == std::ssize(piece);
      for (Answer& answer : piece) answer = has_results ? read_batch_result() : judge_error(head);
    }
  }

  Answer read_batch_result() {
    const RespItem result = connection_->read();
    if (result.text.starts_with("paid ")) return {Status::done};
    if (result.text.starts_with("replayed ")) return {Status::replayed};
    return judge_error(result);
  }

  Answer judge_error(const RespItem& error) {
    constexpr std::string_view kPrefix = "CASBOOK ";
    if (error.type == '-' && error.text.starts_with("CLUSTERDOWN ")) return fail("CLUSTERDOWN");
    if (error.type != '-' || !error.text.starts_with(kPrefix)) reject_reply(error);
    const std::string_view text = error.text.substr(kPrefix.size());
    const std::string_view code = text.substr(0, text.find(' '));
    if (code == "insufficient_available") return {Status::refused};
    if (text.find("retry=never") != std::string_view::npos) reject_reply(error);
    return fail(code);
  }

  // Reads a map up to the value of `key`. Returns the number of names and values after that value.
  int64_t seek_field(const RespItem& map, std::string_view key) {
    for (int64_t left = map.number - 2; left >= 0; left -= 2) {
      if (connection_->read().text == key) return left;
      connection_->skip(1);
    }
    throw std::runtime_error("a reply from the gateway lacks the field " + std::string(key));
  }

  Answer read_answer(Kind kind) {
    const RespItem map = connection_->read();
    if (map.type != '*') return judge_error(map);
    Answer answer{Status::done};
    int64_t unread_count = 0;
    if (kind == Kind::balance) {
      unread_count = seek_field(map, "available");
      answer.value = parse_cents(connection_->read().text);
    } else {
      unread_count = seek_field(map, "replayed");
      if (connection_->read().number != 0) answer.status = Status::replayed;
    }
    connection_->skip(unread_count);
    return answer;
  }

  const std::string endpoint_;
  const std::string password_;
  std::unique_ptr<RespConnection> connection_;
  RespWriter writer_;
  const bool uses_paybatch_;
  const uint32_t patience_ms_;
};

}  // namespace

Connector make_gateway_connector(const GatewayOptions& options) {
  std::string password;
  if (!(std::ifstream(options.password_file) >> password))
    throw std::runtime_error("cannot read " + options.password_file);
  std::vector<std::string> endpoints;
  std::istringstream list(options.endpoints);
  for (std::string endpoint; std::getline(list, endpoint, ',');) endpoints.push_back(endpoint);
  if (endpoints.empty()) throw std::runtime_error("the argument endpoint is empty");
  return [=, turn = size_t{0}]() mutable {
    return std::make_unique<GatewayTarget>(endpoints[turn++ % endpoints.size()], password, options);
  };
}

}  // namespace casbook::load
