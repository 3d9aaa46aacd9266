#include "client/remote/remote_backend.h"

#include <deque>

#include "base/clock.h"
#include "client/calls/resolution.h"
#include "client/calls/views.h"
#include "client/remote/remote_commands.h"
#include "client/remote/remote_leases.h"
#include "client/remote/remote_replies.h"

namespace casbook::client {

namespace {

constexpr std::chrono::milliseconds kGatewaySilenceMax{4000};

// The errands of one pipeline.
struct Shipment {
  std::vector<Errand*> errands;
  std::vector<GatewayRequest> commands;

  void add(Errand& errand, GatewayRequest command) {
    errands.push_back(&errand);
    commands.push_back(std::move(command));
  }
};

// Precondition: the reply is an error.
Try read_failure(const GatewayAttempt& attempt) {
  const Error& error = attempt.reply.error();
  if (attempt.must_repeat) return Try::failure(error, Try::End::missed);
  const bool is_judged = attempt.is_reply && error.code != Code::undone;
  return is_judged ? Try{error} : Try::failure(error, Try::End::hopeless);
}

bool is_stale_and_empty(const GatewayAttempt& attempt) {
  const auto is_so = read_reply(attempt.reply, [](ReplyPart page) {
    return page.has("stale_ms") && page["payments"].items().empty();
  });
  return is_so && *is_so;
}

class RemoteBackend final : public Backend {
 public:
  RemoteBackend(GatewayUrl url, Level level)
      : level_(level), book_(std::move(url)), renewals_(book_) {
    for (size_t i = 0; i < kStageCount; ++i)
      lines_.emplace_back(book_,
                          static_cast<Stage>(i) == Stage::leases ? "best" : level_name(level),
                          kGatewaySilenceMax);
  }
  ~RemoteBackend() override { book_.stop().request_stop(); }

  Result<void> open();
  void attempt(Stage stage, Errands errands) override;
  void close() override {
    book_.stop().request_stop();
    renewals_.join();
  }
  void disconnect() override { lines_.clear(); }

 private:
  static void add_errand(Errand& errand, RemoteLine& line, uint32_t scale, Shipment& into);
  static void add_account_changes(const Shipment& reads, RemoteLine& line, Shipment& into);
  Try read_attempt(Errand& errand, const GatewayAttempt& attempt, int64_t sent_ns);
  Try read_grant(const Errand& errand, const Result<RespValue>& reply, int64_t sent_ns);

  const Level level_;
  RemoteBook book_;
  std::deque<RemoteLine> lines_;
  RemoteRenewals renewals_;
};

Result<void> RemoteBackend::open() {
  RemoteLine& line = lines_[static_cast<size_t>(Stage::transfers)];
  if (auto prepared = line.prepare(); !prepared) return prepared;
  if (line.facts().is_sharded && book_.url().addresses[0].is_socket())
    return base::bad_argument("book: a sharded deployment needs a redis:// or rediss:// URL");
  return check_level_offered(level_, line.facts().best_level, line.facts().is_replicated);
}

void RemoteBackend::add_errand(Errand& errand, RemoteLine& line, uint32_t scale, Shipment& into) {
  auto command = write_errand(errand, line, scale);
  if (auto in_time = check_window(errand, line.gateways().window(), base::boot_clock_ns());
      !in_time)
    errand.last = Try::failure(in_time.error(), Try::End::hopeless);
  else if (command)
    into.add(errand, std::move(*command));
  else if (command.error().code == Code::io_error)
    errand.last = Try::failure(command.error(), Try::End::missed);
  else if (command.error().code == Code::bad_argument && !transfers_of(errand.request).empty())
    errand.last = Try::failure(command.error());  // It lacks a route, and may have had one before.
  else
    errand.last = {command.error()};
}

// Even the first attempt names the account's position, because it may arrive after a later one.
void RemoteBackend::add_account_changes(const Shipment& reads, RemoteLine& line, Shipment& into) {
  const auto attempts = line.gateways().attempt_all(reads.commands);
  for (size_t i = 0; i < attempts.size(); ++i) {
    Errand& errand = *reads.errands[i];
    const auto scale = read_reply(attempts[i].reply, [&](ReplyPart account) {
      if (errand.doubt != Doubt::may_run_yet)
        errand.unchanged_since = account["position"].position();
      return account["available"].scale();
    });
    if (!scale)
      errand.last = attempts[i].reply ? Try::failure(scale.error()) : read_failure(attempts[i]);
    else if (errand.doubt == Doubt::may_run_yet &&
             line.facts().is_sharded)  // It may have changed groups.
      errand.last = Try::failure({Code::outcome_unknown}, Try::End::hopeless);
    else
      add_errand(errand, line, *scale, into);
  }
}

void RemoteBackend::attempt(Stage stage, Errands errands) {
  RemoteLine& line = lines_[static_cast<size_t>(stage)];
  if (const auto prepared = line.prepare(); !prepared) {
    const auto end = prepared.error().code == Code::io_error ? Try::End::missed : Try::End::failed;
    for (Errand* const errand : errands) errand->last = Try::failure(prepared.error(), end);
    return;
  }
  Shipment reads;
  Shipment shipment;
  for (Errand* const errand : errands) {
    if (const std::string* const account = find_changed_account(errand->request))
      reads.add(*errand, write_account_command("CASBOOK.ACCOUNT", *account));
    else
      add_errand(*errand, line, 0, shipment);
  }
  add_account_changes(reads, line, shipment);
  const int64_t sent_ns = base::boot_clock_ns();
  for (size_t i = 0; i < shipment.errands.size(); ++i)
    if (const Errand& errand = *shipment.errands[i];
        errand.doubt != Doubt::none && stage == Stage::transfers)
      shipment.commands[i].in_doubt_for = std::chrono::nanoseconds(sent_ns - errand.doubt_since_ns);
  const auto attempts = line.gateways().attempt_all(shipment.commands);
  for (size_t i = 0; i < attempts.size(); ++i)
    shipment.errands[i]->last = read_attempt(*shipment.errands[i], attempts[i], sent_ns);
  bool must_leave = stage == Stage::following && std::ranges::any_of(attempts, is_stale_and_empty);
  // Another host may have the history that this one lacks.
  for (Errand* const errand : shipment.errands) {
    Try& last = errand->last;
    if (last.result || last.result.error().code != Code::past_missing || line.facts().is_sharded ||
        ++errand->gaps_met >= book_.url().addresses.size())
      continue;
    last.end = Try::End::missed;
    must_leave = true;
  }
  if (must_leave) line.gateways().prefer_next_gateway();
}

Try RemoteBackend::read_attempt(Errand& errand, const GatewayAttempt& attempt, int64_t sent_ns) {
  if (attempt.is_in_doubt)
    errand.add_doubt(attempt.may_run_yet ? Doubt::may_run_yet : Doubt::may_have_run, sent_ns);
  if (is_one_of<FollowPayments>(errand.request) && is_stale_and_empty(attempt))
    return Try::failure(host_is_stale());
  if (const auto* const release = std::get_if<ReleaseLease>(&errand.request);
      release && (attempt.reply || attempt.is_in_doubt))
    static_cast<RemoteHolding&>(*Holding::of(release->lease))
        .note_release(attempt.is_in_doubt || attempt.reply->type != RespValue::Type::nil);
  if (!attempt.reply) {
    Try failure = read_failure(attempt);
    Error error = failure.result.error();
    // Another change has come between the read of the account and the only attempt.
    if (error.code == Code::account_changed && errand.doubt != Doubt::may_run_yet)
      failure.end = Try::End::missed;
    if (is_one_of<Linked>(errand.request) && transfers_of(errand.request).size() == 1)
      error.payment = 0;
    return {std::move(error), failure.end};
  }
  if (is_one_of<AcquireLease>(errand.request)) return read_grant(errand, attempt.reply, sent_ns);
  auto answer = read_reply(attempt.reply,
                           [&](ReplyPart reply) { return read_answer(errand.request, reply); });
  return answer ? Try{std::move(answer)} : Try::failure(answer.error());
}

Try RemoteBackend::read_grant(const Errand& errand, const Result<RespValue>& reply,
                              int64_t sent_ns) {
  const auto& claim = std::get<AcquireLease>(errand.request);
  if (reply->type == RespValue::Type::nil) return {Code::lease_held};
  auto fence = read_reply(reply, [&](ReplyPart token) { return read_fence(claim.name, token); });
  if (!fence) return Try::failure(fence.error());
  // A repetition extends an exclusive lock, but not a share.
  if (claim.permits != 1 && errand.doubt != Doubt::none) sent_ns = errand.doubt_since_ns;
  const auto lease =
      std::make_shared<RemoteHolding>(std::move(*fence), errand.owner, claim.ttl, sent_ns, *this);
  if (auto added = renewals_.add(lease); !added) return Try::failure(added.error());
  return {AnyAnswer(HeldLease(lease))};
}

}  // namespace

Result<std::unique_ptr<Backend>> open_remote_backend(std::string_view url,
                                                     const ClientOptions& options) {
  auto parsed = parse_gateway_url(url);
  if (!parsed) return parsed.error();
  auto backend = std::make_unique<RemoteBackend>(std::move(*parsed), options.level);
  if (auto opened = backend->open(); !opened) return opened.error();
  return std::unique_ptr<Backend>(std::move(backend));
}

}  // namespace casbook::client
