#include "machine/support/deployment.h"

#include "api/book_impl.h"
#include "gateway/peers/history_answers.h"
#include "machine/support/operator.h"
#include "machine/support/simulation.h"
#include "protocol/admission.h"
#include "protocol/audit.h"
#include "protocol/credit_sender.h"
#include "protocol/group_server.h"
#include "protocol/mover.h"
#include "protocol/reconciliation.h"
#include "support/group_reading.h"

namespace casbook::machine {

namespace {

constexpr std::chrono::seconds kGroupTimeout{2};

std::deque<Host> make_group_hosts(const std::string& directory) {
  daemon::Config config = make_tiny_config();
  config.create.accounts = 16;
  config.create.holds = 256;
  config.create.sessions = 32;
  config.create.records = 1024;
  config.scrub.every = {};
  std::deque<Host> hosts;
  for (uint32_t group = 1; group <= Deployment::kGroups; ++group)
    hosts.emplace_back(directory + "/group" + std::to_string(group), config);
  return hosts;
}

template <class Attempt>
auto repeat_until_done(const std::string& what, Attempt attempt) {
  const int64_t until_ns = scheduler().now_ns() + 120 * kSecond;
  for (;; scheduler().sleep(5 * kMillisecond))
    if (auto done = attempt(); done || scheduler().now_ns() > until_ns)
      return must(std::move(done), what);
}

int64_t draw_delay(int64_t most_ns) {
  return static_cast<int64_t>(scheduler().random().below(most_ns));
}

uint32_t slot_of_name(const std::string& account) { return slot_of(*AccountId::parse(account)); }

}  // namespace

Deployment::Deployment(const std::string& directory, const StoredSample* stored)
    : hosts_(make_group_hosts(directory)), faults_(hosts_) {
  for (uint32_t group = 1; group <= kGroups; ++group) layout_.groups[group] = {"host:1", 1};
  if (stored) {
    layout_ = must(sharding::Layout::parse(stored->answers().at("layout").dump()), "the layout");
    for (const auto& [group, hosts] : layout_.groups)
      host_of(group).install_journal(stored->journal(group));
  }
  scheduler().start_process("supervisor", [this] {
    for (;; scheduler().sleep(20 * kMillisecond)) supervise();
  });
  if (stored) return;
  repeat_until_done("join", [this] {
    return sharding::ask_all(*this, layout_, sharding::Join{layout_.groups}, kGroupTimeout);
  });
  take_audit();
}

void Deployment::supervise() {
  if (strikes_due_ != 0) {
    scheduler().sleep(draw_delay(20 * kMillisecond));
    Host& host = hosts_[scheduler().random().below(kGroups)];
    scheduler().random().one_in(2) ? host.cut_power() : host.kill_processes();
    note("strike");
    --strikes_due_;
  }
  for (uint32_t group = 1; group <= kGroups; ++group) {
    if (group == kept_down_ || !layout_.groups.contains(group)) continue;
    Host& host = host_of(group);
    if (const auto& ended = host.daemon().result) must(*ended, "the daemon");
    if (!host.daemon().is_running()) host.start_daemon();
    Group& own = groups_[group];
    keep_running(group, "clients", [&own](Gateway& gateway) { serve(own.from_clients, gateway); });
    keep_running(group, "groups", [&own](Gateway& gateway) { serve(own.from_groups, gateway); });
    keep_running(group, "mover", [this](Gateway& gateway) { move_slots(gateway); });
    for (uint32_t target = 1; target <= kGroups; ++target)
      keep_running(group, "courier" + std::to_string(target),
                   [this, target](Gateway& gateway) { deliver_credits(gateway, target); });
  }
}

// A role returns when its file has been replaced.
void Deployment::keep_running(uint32_t group, const std::string& name, const Role& role) {
  const Command*& command = groups_[group].roles[name];
  if (group == kept_down_ || (command && command->is_running())) return;
  Host& host = host_of(group);
  command = &host.run(name, [this, &host, role]() -> Result<void> {
    auto book = Book::attach(host.config().book, host.shared_memory());
    auto session = book ? book->open_session(Level::memory) : book.error();
    if (!session) return session.error();
    const auto pinned = sharding::PinnedSession::open(BookAccess::core_of(*book));
    if (!pinned) return pinned.error();
    if (sharding::read_group_settings((*pinned)->core()).best_level == Level::memory)
      return Code::not_served;
    const sharding::GroupReader reader = test_support::make_reader(**pinned, *this);
    Gateway gateway{**pinned, *book, *session, reader};
    role(gateway);
    return {};
  });
}

void Deployment::serve(Mailbox& mailbox, Gateway& gateway) {
  while (!gateway.pinned.core().has_moved()) {
    scheduler().wait([&] { return !mailbox.empty(); });
    const auto next = std::ranges::min_element(mailbox, {}, &Letter::due_ns);
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): the mailbox changes below
    const std::shared_ptr<Letter> letter = *next;
    if (const size_t count = mailbox.size(); letter->due_ns > scheduler().now_ns()) {
      scheduler().wait([&] { return mailbox.size() != count; }, letter->due_ns);
      continue;
    }
    mailbox.erase(next);
    const auto reply = letter->work(gateway);
    const auto synced = gateway.pinned.sync(kGroupTimeout);
    letter->reply = synced ? reply : synced.error();
  }
}

Result<std::string> Deployment::post(Mailbox& mailbox, const Work& work) {
  const auto letter =
      std::make_shared<Letter>(Letter{work, scheduler().now_ns() + draw_delay(kMillisecond)});
  mailbox.push_back(letter);
  scheduler().wait([&] { return letter->reply.has_value(); }, scheduler().now_ns() + kSecond);
  return letter->reply.value_or(Code::wait_timeout);
}

Result<std::string> Deployment::exchange(uint32_t group, const std::string& request,
                                         std::chrono::milliseconds) {
  const Work work = [&host = host_of(group), request](Gateway& gateway) -> Result<std::string> {
    const auto envelope = must(sharding::decode_request(request), "a request");
    if (auto own = sharding::check_addressee(gateway.pinned.core(), envelope); !own)
      return sharding::encode(own.error());
    if (!sharding::is_slow(envelope.request))
      return sharding::encode(sharding::answer_quick(gateway.pinned, envelope));
    return sharding::encode(gateway::answer_from_history(
        {host.config().book, host.shared_memory()}, gateway.pinned.share_core(), envelope.request));
  };
  test::Random& random = scheduler().random();
  Mailbox& mailbox = groups_[group].from_groups;
  if (random.one_in(30))
    mailbox.push_back(
        std::make_shared<Letter>(Letter{work, scheduler().now_ns() + draw_delay(kSecond)}));
  if (random.one_in(80)) return Code::io_error;
  const auto reply = post(mailbox, work);
  const bool is_unheard =
      group == unheard_ && std::holds_alternative<sharding::Credits>(
                               must(sharding::decode_request(request), "a request").request);
  return is_unheard || random.one_in(80) ? Code::io_error : reply;
}

void Deployment::deliver_credits(Gateway& gateway, uint32_t target) {
  sharding::PinnedSession& session = gateway.pinned;
  sharding::CreditSender sender(session, *this, target);
  sharding::Describe known;
  for (; !session.core().has_moved(); scheduler().sleep(draw_delay(30 * kMillisecond))) {
    if (!session.slots().head().is_placed() || !layout_.groups.contains(target)) continue;
    (void)sender.deliver();
    if (!scheduler().random().one_in(8)) continue;
    const auto other = ask(session.core(), target, known, kGroupTimeout);
    if (other && other->admission.is_admitted && sharding::learn_owners(session, other->runs))
      known.known_changes = other->changes;
    if (other) (void)sharding::learn_ledgers(session, other->terms);
  }
}

void Deployment::move_slots(Gateway& gateway) {
  sharding::Mover mover(gateway.pinned, *this, kGroupTimeout,
                        gateway::records_in_history(gateway.pinned.share_core()));
  for (uint32_t reached = 0; !gateway.pinned.core().has_moved();
       scheduler().sleep(draw_delay(50 * kMillisecond))) {
    const book::SlotHead head = gateway.pinned.slots().head();
    const auto state = static_cast<uint32_t>(layout_.revision + head.changes);
    if (!head.is_member() || state == reached || !book::check_admitted(gateway.pinned.core().store))
      continue;
    const sharding::Layout wanted = layout_;
    if (const auto worked = mover.advance(&wanted); worked && !*worked) reached = state;
    if (mover.completed_move()) note("move");
  }
}

std::string Deployment::call(const std::string& account, const Work& work) {
  // A client's abandoned attempt could otherwise overtake its later requests.
  const auto is_awaited = std::make_shared<bool>(true);
  const Work routed = [slot = slot_of_name(account), work, is_awaited](Gateway& gateway) {
    const book::SlotTable& slots = gateway.pinned.slots();
    return *is_awaited && slots.state(slot).group == slots.head().group ? work(gateway)
                                                                        : Code::slot_moved;
  };
  uint32_t group = group_of(account);
  std::string answer = repeat_until_done("a request of " + account, [&] {
    auto reply = post(groups_[group].from_clients, routed);
    if (!reply && reply.error().code == Code::slot_moved) group = draw_group();
    return reply;
  });
  *is_awaited = false;
  return answer;
}

uint32_t Deployment::group_of(const std::string& account) const {
  return layout_.owners[slot_of_name(account)];
}

void Deployment::move(const std::string& account, uint32_t group) {
  layout_.owners[slot_of_name(account)] = group;
  ++layout_.revision;
}

void Deployment::await_moves() {
  repeat_until_done("the moves", [this]() -> Result<void> {
    scheduler().sleep(200 * kMillisecond);
    const auto books = sharding::ask_all(*this, layout_, sharding::Describe{}, kGroupTimeout);
    if (!books) return books.error();
    for (const auto& [group, book] : *books) {
      if (book.move.phase != book::MovePhase::none) return Code::slot_moving;
      for (const sharding::SlotRun& run : book.runs)
        for (uint32_t slot = run.first; slot <= run.last; ++slot)
          if (run.group != layout_.owners[slot]) return Code::slot_moved;
    }
    return {};
  });
}

void Deployment::strike() { ++strikes_due_; }

void Deployment::await_strikes() {
  scheduler().wait([this] { return strikes_due_ == 0; });
}

sharding::DeploymentAudit Deployment::take_audit() {
  return repeat_until_done(
      "the audit", [this] { return sharding::audit_deployment(*this, layout_, kGroupTimeout); });
}

uint64_t Deployment::audit() {
  const sharding::DeploymentAudit audit = take_audit();
  const auto compared = repeat_until_done("the comparison", [&] {
    return sharding::compare_bookings(*this, layout_.cluster, audit, UINT64_MAX, kGroupTimeout);
  });
  for (const auto* problems : {&compared.problems, &audit.problems})
    if (!problems->empty()) fail(problems->front());
  return compared.payments;
}

void Deployment::back_up(uint32_t group) {
  Host& host = host_of(group);
  backup_path_ = host.make_path("backup");
  backup_ = &host.run("backup", [this, &host] {
    scheduler().sleep(draw_delay(100 * kMillisecond));
    return run_backup(host, backup_path_, 1, [](Position) {});
  });
}

// These are the steps of `casbook groups reconcile`, which lost messages often interrupt.
void Deployment::restore(uint32_t group, const std::function<void(Host&)>& before_admission) {
  Host& host = host_of(group);
  scheduler().wait([this] { return !backup_->is_running(); });
  must(backup_->result.value(), "the backup");
  kept_down_ = group;
  host.kill_processes();
  const std::string journal = host.make_path("journal");
  must(run_restore(host, backup_path_, journal, {}), "the restore");
  host.replace_journal(journal);
  kept_down_ = 0;
  const sharding::DeploymentAudit first = take_audit();
  before_admission(host);
  sharding::Admit news{layout_.groups, {{group, ++layout_.revision}}};
  const auto tell = [&](uint32_t whom) {
    repeat_until_done("the admission",
                      [&] { return ask(layout_.cluster, whom, news, kGroupTimeout); });
  };
  for (uint32_t other = 1; other <= kGroups; ++other)
    if (other != group) tell(other);
  for (const bool is_repeated : {false, true})
    repeat_until_done("the repairs", [&]() -> Result<void> {
      const sharding::DeploymentAudit audit = take_audit();
      const auto plan =
          sharding::plan_repairs(*this, layout_.cluster, audit, {group}, kGroupTimeout);
      if (!plan) return plan.error();
      require(plan->unbooked.empty() && plan->incomplete.empty(), "a payment is known in part");
      require(!is_repeated || plan->repairs.empty(), "a repair is planned again");
      for (const sharding::Repair& repair : plan->repairs)
        note(std::string("repaired ") + payment_kind_name(repair.booking.credit.kind()));
      return sharding::make_repairs(*this, layout_.cluster, audit, plan->repairs, kGroupTimeout);
    });
  unheard_ = 0;
  news.incarnation = first.books.at(group).admission.incarnation;
  tell(group);
}

uint32_t Deployment::draw_group() const {
  return std::next(layout_.groups.begin(), draw_delay(std::ssize(layout_.groups)))->first;
}

// These are the steps of `casbook groups remove`, which is interrupted once.
void Deployment::remove(uint32_t group, uint32_t heir) {
  for (uint32_t& owner : layout_.owners)
    while (owner == group) owner = draw_group();
  ++layout_.revision;
  await_moves();
  for (const bool is_interrupted : {true, false}) {
    sharding::HistoryTransfer transfer(*this, layout_.cluster, group, heir);
    strike();
    repeat_until_done("the transfer", [&]() -> Result<void> {
      const Result<bool> is_done = transfer.advance(kGroupTimeout);
      if (is_done ? *is_done : is_interrupted) return {};
      return is_done ? Error{.code = Code::wait_timeout} : is_done.error();
    });
  }
  await_strikes();
  const uint32_t revision = ++layout_.revision;
  const sharding::Admit news{{{group, {"", revision, heir}}}, {{group, revision}}};
  repeat_until_done("the removal",
                    [&] { return sharding::ask_all(*this, layout_, news, kGroupTimeout); });
  layout_.groups.erase(group);
  host_of(group).kill_processes();
}

}  // namespace casbook::machine
