#include "client/wire/gateway_client.h"

#include <thread>

#include <casbook/slots.h>

#include "base/assert.h"
#include "base/duration.h"
#include "client/wire/reply_reader.h"
#include "support/redis_url.h"
#include "support/words.h"

namespace casbook::client {

namespace {

// The gateway's own timeout should end first, because its reply names the cause.
constexpr std::chrono::milliseconds kReplyGrace{500};
constexpr std::chrono::milliseconds kAttemptTimeoutMin{10};
constexpr std::chrono::milliseconds kAttemptTimeoutMax = std::chrono::minutes(1);
constexpr std::chrono::milliseconds kLoginTimeoutMin{2000};  // a password takes long to verify
constexpr std::chrono::milliseconds kResendPauseMax{200};
constexpr size_t kGroupAddressesMax = 64;
constexpr size_t kConnectionsMax = 128;

// Reads "MOVED slot host:port". An IPv6 address has no brackets there.
std::optional<GatewayAddress> parse_redirect(std::string_view line) {
  const std::string_view target = line.substr(line.rfind(' ') + 1);
  const size_t colon = target.rfind(':');
  const auto port = parse_integer<uint16_t>(target.substr(colon + 1));
  if (colon == target.npos || colon == 0 || port.value_or(0) == 0) return std::nullopt;
  return GatewayAddress{std::string(target.substr(0, colon)), *port};
}

bool is_turned_away(Code code) {
  return code == Code::backpressure || code == Code::level_unavailable ||
         code == Code::book_closed || code == Code::slot_moving || code == Code::group_unavailable;
}

}  // namespace

// With several gateways, one that hangs must leave time for another.
GatewayClient::GatewayClient(GatewayUrl url, std::chrono::milliseconds timeout, bool is_paying)
    : url_(std::move(url)),
      timeout_(std::min<std::chrono::milliseconds>(timeout, std::chrono::days(365))),
      attempt_timeout_(std::clamp(url_.addresses.size() > 1 ? timeout / 2 : timeout,
                                  kAttemptTimeoutMin, kAttemptTimeoutMax)),
      is_paying_(is_paying),
      groups_{{url_.addresses}} {
  CASBOOK_ASSERT(!url_.addresses.empty());
}

Result<RespValue> GatewayClient::call(const GatewayRequest& request) {
  return std::move(call_all({&request, 1}).front());
}

std::vector<Result<RespValue>> GatewayClient::call_all(std::span<const GatewayRequest> requests) {
  using Clock = std::chrono::steady_clock;
  std::vector<Pending> all;
  for (const GatewayRequest& request : requests) all.push_back({&request, &group_of(request)});
  const auto first_sent = Clock::now();
  auto deadline = first_sent + timeout_;
  std::chrono::milliseconds pause{0};
  // Progress: each round answers a request or uses up time. The first repeat is always made,
  // because it usually follows a redirect.
  for (ptrdiff_t open = std::ssize(all); open > 0;) {
    send_round(all, first_sent);
    const ptrdiff_t left =
        std::ranges::count_if(all, [](const Pending& one) { return !one.answer; });
    if (std::exchange(open, left) > left) {
      deadline = Clock::now() + timeout_;
      pause = {};
    } else if (stop_.stop_requested() || (pause.count() != 0 && Clock::now() >= deadline)) {
      break;
    } else {
      std::this_thread::sleep_for(pause);
      pause = std::min(2 * pause + std::chrono::milliseconds(1), kResendPauseMax);
    }
  }
  std::vector<Result<RespValue>> answers;
  for (Pending& pending : all) {
    if (!pending.answer) give_up(pending);
    answers.push_back(std::move(*pending.answer));
  }
  return answers;
}

std::vector<GatewayAttempt> GatewayClient::attempt_all(std::span<const GatewayRequest> requests) {
  constexpr uint32_t kRoundsMax = 8;
  const auto now = std::chrono::steady_clock::now();
  auto first_sent = now;
  std::vector<Pending> all;
  all.reserve(requests.size());
  for (const GatewayRequest& request : requests) {
    CASBOOK_ASSERT(!request.is_change || request.needed_proof == base::Proof::nothing);
    all.push_back({.request = &request,
                   .first_group = &group_of(request),
                   .is_in_doubt = request.in_doubt_for.has_value()});
    if (request.in_doubt_for) first_sent = std::min(first_sent, now - *request.in_doubt_for);
  }
  // A login that one gateway refuses is tried at the others.
  const auto has_lead = [](const Pending& one) {
    return !one.answer && (one.redirect || one.logins_refused != 0);
  };
  uint32_t rounds = 0;
  do {
    send_round(all, first_sent);
  } while (++rounds < kRoundsMax && std::ranges::any_of(all, has_lead));
  std::vector<GatewayAttempt> attempts;
  attempts.reserve(all.size());
  for (Pending& one : all) {
    const bool must_repeat = !one.answer;
    if (must_repeat)
      one.answer = one.last_reply.value_or(base::error_of(Code::io_error, one.last_problem));
    attempts.push_back({std::move(*one.answer), !must_repeat && !one.has_failed, must_repeat,
                        one.is_in_doubt, one.may_run_yet});
  }
  return attempts;
}

Result<void> GatewayClient::load_groups() {
  std::vector<Group> groups;
  std::vector<uint8_t> owners(kSlotCount);
  const auto read = read_reply(call({{"CLUSTER", "SHARDS"}}), [&](ReplyPart reply) {
    for (const ReplyPart& shard : reply.items(kGroupsMax)) {
      Group& group = groups.emplace_back();
      for (const ReplyPart& node : shard["nodes"].items(kGroupAddressesMax)) {
        const int64_t port = node[node.has("port") ? "port" : "tls-port"].integer(1, UINT16_MAX);
        group.addresses.push_back({node["endpoint"].text(), static_cast<uint16_t>(port)});
      }
      if (!shard.expect(!group.addresses.empty())) break;
      const auto bounds = shard["slots"].items(2 * size_t{kSlotCount});
      for (size_t i = 0; i + 1 < bounds.size(); i += 2) {
        const int64_t first = bounds[i].integer(0, kSlotCount - 1);
        const int64_t last = bounds[i + 1].integer(first, kSlotCount - 1);
        std::fill(owners.begin() + first, owners.begin() + last + 1,
                  static_cast<uint8_t>(groups.size() - 1));
      }
    }
    return reply.expect(!groups.empty());
  });
  if (!read) return read.error();
  groups_ = std::move(groups);
  groups_of_slots_ = std::move(owners);
  return {};
}

GatewayClient::Group& GatewayClient::group_of(const GatewayRequest& request) {
  CASBOOK_ASSERT(request.group < groups_.size());
  const bool is_routed = request.slot && !groups_of_slots_.empty();
  return groups_[is_routed ? groups_of_slots_[*request.slot] : request.group];
}

bool GatewayClient::could_take_effect_twice(const Pending& pending) {
  const GatewayRequest::Resend resend = pending.request->resend;
  if (!pending.is_in_doubt || resend == GatewayRequest::Resend::anywhere) return false;
  return resend == GatewayRequest::Resend::never ||
         std::ranges::count(pending.first_group->addresses, choose_address(pending)) == 0;
}

GatewayAddress GatewayClient::choose_address(const Pending& pending) {
  const Group& group = group_of(*pending.request);
  return pending.redirect.value_or(group.addresses[group.current]);
}

void GatewayClient::send_round(std::span<Pending> all,
                               std::chrono::steady_clock::time_point first_sent) {
  std::vector<std::pair<GatewayAddress, std::vector<Pending*>>> pipelines;
  for (Pending& pending : all) {
    if (!pending.answer && could_take_effect_twice(pending))
      fail(pending, base::error_of(Code::outcome_unknown, pending.last_problem));
    if (pending.answer) continue;
    const GatewayAddress address = choose_address(pending);
    auto place = std::ranges::find_if(pipelines, [&](auto& one) { return one.first == address; });
    if (place == pipelines.end()) place = pipelines.insert(place, {address, {}});
    place->second.push_back(&pending);
  }
  for (const auto& [address, pipeline] : pipelines) send_pipeline(address, pipeline, first_sent);
}

bool GatewayClient::may_resend(std::span<Pending* const> pipeline,
                               std::chrono::steady_clock::time_point first_sent) {
  const auto passed = std::chrono::steady_clock::now() - first_sent;
  if (std::chrono::floor<std::chrono::milliseconds>(passed) <= window_ / 2 ||
      std::ranges::none_of(pipeline, &Pending::is_in_doubt))
    return true;
  // The caller of attempt_all() knows which of its requests are too old, and repeats the others.
  if (std::ranges::any_of(
          pipeline, [](const Pending* one) { return one->request->in_doubt_for.has_value(); }))
    return false;
  for (Pending* const pending : pipeline)
    fail(*pending, base::error_of(Code::outcome_unknown,
                                  "no gateway gave a definite reply within half the book's window, "
                                  "and a later attempt could pay twice. " +
                                      pending->last_problem));
  return false;
}

void GatewayClient::send_pipeline(const GatewayAddress& address, std::span<Pending* const> pipeline,
                                  std::chrono::steady_clock::time_point first_sent) {
  const auto connection = connect(address);
  if (!may_resend(pipeline, first_sent)) return;
  if (!connection) {
    const Error& error = connection.error();
    for (Pending* const pending : pipeline) {
      note_problem(*pending, address, error.detail);
      pending->logins_refused += error.code != Code::io_error;
      if (pending->logins_refused >= group_of(*pending->request).addresses.size())
        fail(*pending, base::error_of(error.code, pending->last_problem));
      else if (pending->request->is_optional &&
               ++pending->gateways_missed >= group_of(*pending->request).addresses.size())
        give_up(*pending);
    }
    return;
  }
  std::string bytes;
  size_t count = 0;
  std::chrono::milliseconds silence_max = attempt_timeout_;
  for (const Pending* const pending : pipeline) {
    if (pending->is_asking) encode_request(std::array<std::string, 1>{"ASKING"}, bytes);
    count += 1 + pending->is_asking;
    if (!pending->request->is_search) {
      encode_request(pending->request->words, bytes);
      continue;
    }
    std::vector<std::string> words = pending->request->words;
    words.insert(words.end(),
                 {"TIMEOUT", std::to_string(pending->request->search_timeout.count())});
    encode_request(words, bytes);
    silence_max = std::max(silence_max, pending->request->search_timeout);
  }
  std::vector<RespValue> replies;
  const auto exchanged = (*connection)->exchange(bytes, count, silence_max + kReplyGrace, replies);
  if (!exchanged) connections_.erase(address.text());
  size_t next = 0;
  bool must_repeat = false;
  for (Pending* const pending : pipeline) {
    next += pending->is_asking;
    if (next < replies.size()) {
      take_reply(*pending, address, std::move(replies[next++]), must_repeat);
      continue;
    }
    pending->is_in_doubt |= pending->request->is_change;
    pending->may_run_yet = true;
    note_problem(*pending, address, exchanged.error().detail);
  }
  // The book may be another one after an outage, which the next login shows.
  if (must_repeat) connections_.erase(address.text());
}

Result<GatewayConnection*> GatewayClient::connect(const GatewayAddress& address) {
  auto link = connections_.find(address.text());
  // A request would be in doubt if it were written to a connection that has ended while it was
  // idle.
  if (link != connections_.end() && link->second.connection->has_ended())
    connections_.erase(std::exchange(link, connections_.end()));
  if (link == connections_.end()) {
    auto connection = GatewayConnection::open(address, url_.has_tls, attempt_timeout_, stop_);
    if (!connection) return connection.error();
    has_reached_gateway_ = true;
    const auto book = log_in(**connection);
    if (!book) return book.error();
    if (connections_.size() == kConnectionsMax) connections_.clear();
    link = connections_.emplace(address.text(), Link{std::move(*connection), *book}).first;
  }
  if (expected_book_.value_or(link->second.book) == link->second.book)
    return link->second.connection.get();
  connections_.erase(link);
  has_met_other_book_ = true;
  return base::error_of(Code::io_error, "it serves another book, or the book has been restored");
}

// The login does not wait for the disk. By default reads do not either, just as on the book's host,
// and each change names its own level.
Result<uint64_t> GatewayClient::log_in(GatewayConnection& connection) {
  const bool has_login = !url_.user.empty() || !url_.password.empty();
  std::string bytes;
  if (has_login)
    encode_request(std::array<std::string, 3>{"AUTH", url_.user.empty() ? "default" : url_.user,
                                              url_.password},
                   bytes);
  encode_request(std::array<std::string, 4>{"CASBOOK.LEVEL", "memory", "TIMEOUT",
                                            std::to_string(attempt_timeout_.count())},
                 bytes);
  const std::string identity[] = {"CASBOOK.IDENTITY", "PIN"};
  encode_request({identity, is_pinning_ ? 2U : 1U}, bytes);
  const bool has_level = level_ != "memory";
  if (has_level) encode_request(std::array<std::string, 2>{"CASBOOK.LEVEL", level_}, bytes);
  std::vector<RespValue> replies;
  auto exchanged = connection.exchange(bytes, 2 + has_login + has_level,
                                       std::max(attempt_timeout_, kLoginTimeoutMin), replies);
  for (const RespValue& reply : replies) {
    if (reply.type != RespValue::Type::error) continue;
    const bool is_of_auth = has_login && &reply == replies.data();
    const Error error =
        parse_gateway_error(is_of_auth ? describe_auth_error(reply.text) : reply.text).error;
    // Whatever keeps this gateway from its book, another may do, or this one later.
    const bool has_no_book =
        &reply == replies.data() + 1 + has_login && error.code != Code::io_error;
    return has_no_book ? base::error_of(Code::io_error, base::cause_of(error)) : error;
  }
  if (!exchanged && replies.empty() && !url_.has_tls && !url_.addresses[0].is_socket())
    return base::error_of(exchanged.error().code,
                          exchanged.error().detail + ". If the gateway uses TLS, write rediss://");
  if (!exchanged) return exchanged.error();
  return read_reply(replies[1 + has_login], [this](ReplyPart reply) {
    window_ = std::chrono::milliseconds(std::min<uint64_t>(reply["window_ms"].number(), INT64_MAX));
    return reply["book"].number();
  });
}

void GatewayClient::take_reply(Pending& pending, const GatewayAddress& from, RespValue reply,
                               bool& must_repeat) {
  if (reply.type != RespValue::Type::error) {
    pending.answer = std::move(reply);
    return;
  }
  if (reply.text.starts_with("MOVED ") || reply.text.starts_with("ASK ")) {
    take_redirect(pending, from, reply.text);
    must_repeat = true;
    return;
  }
  const auto [error, is_transient] = parse_gateway_error(reply.text);
  // For a search, `undone` is about the position that it names, and stays so.
  const bool names_position = pending.request->is_search || pending.request->has_cursor;
  if (is_transient && !(names_position && error.code == Code::undone)) {
    pending.is_in_doubt |= pending.request->is_change;
    note_problem(pending, from, error.code == Code::io_error ? error.detail : error.message());
    pending.last_reply = error;
    pending.may_run_yet |= !is_turned_away(error.code);
    must_repeat = true;
  } else if (must_repeat && !error.recorded) {
    pending.last_problem = "an earlier request has no definite reply";
  } else if (pending.is_in_doubt && base::proof_of(error.code) < pending.request->needed_proof) {
    fail(pending, error);
  } else {
    pending.answer = error;
  }
}

void GatewayClient::take_redirect(Pending& pending, const GatewayAddress& from,
                                  std::string_view line) {
  const auto target = parse_redirect(line);
  if (!target) return fail(pending, malformed_reply());
  // The password must not cross a network without TLS unless the URL has asked for that.
  if (from.is_socket())
    return fail(pending, base::error_of(Code::not_leader,
                                        "the gateway redirects to " + target->text() +
                                            ". Use a redis:// or rediss:// URL to follow it"));
  pending.last_problem = from.text() + " redirects to " + target->text();
  pending.is_asking = line.starts_with("ASK ");
  pending.redirect = target;
  if (pending.is_asking) return;
  std::vector<GatewayAddress>& known = groups_[0].addresses;
  if (groups_of_slots_.empty() && known.size() < kGroupAddressesMax &&
      std::ranges::count(known, *target) == 0)
    known.push_back(*target);
  for (size_t i = 0; i < groups_.size(); ++i) {
    const auto place = std::ranges::find(groups_[i].addresses, *target);
    if (place == groups_[i].addresses.end()) continue;
    groups_[i].current = static_cast<size_t>(place - groups_[i].addresses.begin());
    if (pending.request->slot && !groups_of_slots_.empty())
      groups_of_slots_[*pending.request->slot] = static_cast<uint8_t>(i);
  }
}

void GatewayClient::note_problem(Pending& pending, const GatewayAddress& address,
                                 const std::string& problem) {
  pending.last_problem = address.text() + ": " + problem;
  pending.last_reply.reset();
  pending.redirect.reset();
  pending.is_asking = false;
  Group& group = group_of(*pending.request);
  if (group.addresses[group.current] == address) group.advance();
}

void GatewayClient::fail(Pending& pending, const Error& error) {
  const bool is_unknown = pending.is_in_doubt && error.code != Code::outcome_unknown;
  const Error failure =
      is_unknown
          ? base::error_of(
                Code::outcome_unknown,
                "an attempt had no definite reply, and the next one failed with " + error.message())
          : error;
  pending.answer = failure;
  pending.has_failed = true;
  if (failure_) failure_ = failure;
}

void GatewayClient::give_up(Pending& pending) {
  if (pending.request->is_optional) {
    CASBOOK_ASSERT(!pending.request->is_change);
    pending.answer = base::error_of(Code::group_unavailable, pending.last_problem);
    return;
  }
  const bool is_unknown = pending.is_in_doubt || (is_paying_ && has_reached_gateway_);
  fail(pending, base::error_of(is_unknown ? Code::outcome_unknown : Code::io_error,
                               "no gateway gave a definite reply within " +
                                   base::format_duration(timeout_) + ". " + pending.last_problem));
}

}  // namespace casbook::client
