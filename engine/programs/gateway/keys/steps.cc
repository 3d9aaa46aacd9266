#include "gateway/keys/steps.h"

#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/keys/key_access.h"
#include "gateway/keys/split_script.h"
#include "gateway/limits/usage_quotas.h"
#include "gateway/locks/lock_attempt.h"

namespace casbook::gateway {

namespace {

constexpr size_t kQueueBytesMax = 1 << 20;
constexpr uint32_t kStepTriesMax = 1000;  // bounded because other clients wait meanwhile

// Runs a command of a script or a transaction, in the step of `outer`.
Result<void> run_inner(Call& outer, Trait needed, Words words, Reply& reply) {
  const auto command = resolve_command(words);
  if (!command) return command.error();
  if (!(*command)->is(needed)) return bad_word("script", "a lock command", words[0]);
  Call inner{.service = outer.service,
             .client = outer.client,
             .words = words,
             .reply = reply,
             .step = outer.step,
             .changes = outer.changes,
             .request = outer.request ? outer.request : &outer};
  return (*command)->run(inner);
}

// A failed script commits nothing, but its error may show that a key was free, so commit that.
Error keep_free_after_failure(Call& call, const Error& failure) {
  const auto kept = call.file->session().change_leases([&](LeaseStep& step) {
    for (const std::string& lease : call.free_leases)
      if (const auto view = step.read(lease); view && !view->held) step.release(lease);
  });
  return kept ? failure : kept.error();
}

Result<Transaction::Watch> read_watch(Call& call, std::string_view key) {
  const auto view = read_key(call, key, Right::read);
  if (!view) return view.error();
  return Transaction::Watch{call.service.file_number, view->version, view->held};
}

Result<void> run_watch(Call& call) {
  Transaction& transaction = call.client.transaction;
  if (transaction.is_open) return redis_error("ERR WATCH inside MULTI is not allowed");
  auto& watches = transaction.next_watches;
  const auto note_versions = [&](Call&) -> Result<void> {
    watches = transaction.watches;
    for (const std::string_view key : call.words.subspan(1)) {
      const auto watch = read_watch(call, key);
      if (!watch) return watch.error();
      watches.emplace(key, *watch);
    }
    if (watches.size() > kLeaseStepNamesMax)
      return base::bad_argument("WATCH: expected at most 16 keys");
    return answered(call.reply.ok());
  };
  // The first step may commit an expiry, which changes the version that it has read.
  for (uint32_t& steps = call.client.finished_steps; steps < 2; ++steps)
    if (auto noted = run_step(call, note_versions); !noted) return noted;
  transaction.watches = std::exchange(watches, {});
  return {};
}

Result<void> run_unwatch(Call& call) {
  // Within EXEC, a retry still needs the watches, and EXEC clears them anyway.
  if (!call.client.transaction.is_open) call.client.transaction.watches.clear();
  return answered(call.reply.ok());
}

Result<void> run_multi(Call& call) {
  if (std::exchange(call.client.transaction.is_open, true))
    return redis_error("ERR MULTI calls can not be nested");
  return answered(call.reply.ok());
}

Result<void> run_discard(Call& call) {
  if (!call.client.transaction.is_open) return redis_error("ERR DISCARD without MULTI");
  return answered(call.reply.ok());
}

Result<void> run_queue(Call& call) {
  const Transaction& transaction = call.client.transaction;
  for (const auto& [key, then] : transaction.watches) {
    const auto now = read_watch(call, key);
    if (!now) return now.error();
    if (*now != then) return answered(call.reply.nil_array());
  }
  call.reply.array(transaction.queue.size());
  std::vector<std::string_view> words;
  for (const auto& request : transaction.queue) {
    words.assign(request.begin(), request.end());
    if (auto ran = run_inner(call, kQueueable, words, call.reply); !ran) return ran;
  }
  return {};
}

Result<void> run_exec(Call& call) {
  const Transaction& transaction = call.client.transaction;
  if (!transaction.is_open) return redis_error("ERR EXEC without MULTI");
  if (transaction.is_aborted)
    return redis_error("EXECABORT Transaction discarded because of previous errors.");
  for (const auto& request : transaction.queue) {
    const std::vector<std::string_view> words(request.begin(), request.end());
    call.routing_key = find_command(words[0])->first_key(words);
    if (!call.routing_key.empty()) break;
  }
  return run_step(call, run_queue);
}

Result<void> evaluate(Call& call, std::string_view sha) {
  const Words rest = call.words.subspan(3);
  size_t key_count = 0;
  if (auto parsed = parse_within("numkeys", call.words[2], 0, rest.size(), key_count); !parsed)
    return parsed;
  const auto script = [&](const SplitScript::RunCommand& run_command) {
    return call.service.scripts.run(
        sha, {rest.first(key_count), rest.subspan(key_count), call.reply, run_command});
  };
  const auto run_command = [&call](Words words, Reply& reply) {
    return run_inner(call, kScriptable, words, reply);
  };
  SplitScript* const split = call.client.split_script.get();
  return split ? split->run(script, run_command) : script(run_command);
}

Result<void> run_eval(Call& call) {
  if (!call.user().has(Right::lease)) return call.user().lacks(Right::lease);
  const auto sha = call.service.scripts.load(call.words[1]);
  return sha ? evaluate(call, *sha) : sha.error();
}

Result<void> run_evalsha(Call& call) {
  if (!call.user().has(Right::lease)) return call.user().lacks(Right::lease);
  return evaluate(call, call.words[1]);
}

Result<void> run_script(Call& call) {
  Scripts& scripts = call.service.scripts;
  const Right needed = is_subcommand(call.words, "flush", -2) ? Right::operate : Right::lease;
  if (!call.user().has(needed)) return call.user().lacks(needed);
  if (needed == Right::operate) {
    call.reply.ok();
    return scripts.flush();
  }
  if (is_subcommand(call.words, "load", 3)) {
    const auto sha = scripts.load(call.words[2]);
    return sha ? answered(call.reply.text(*sha)) : sha.error();
  }
  if (!is_subcommand(call.words, "exists", -3)) return unknown_subcommand(call.words);
  call.reply.array(call.words.size() - 2);
  for (const std::string_view sha : call.words.subspan(2)) call.reply.integer(scripts.has(sha));
  return {};
}

// One run of a step's work. `changes` and the call's reply get its results.
Result<void> run_work(Call& call, const std::function<Result<void>(Call&)>& work, LeaseStep& step,
                      std::optional<StepChanges>& changes) {
  call.reply.clear();
  call.free_leases.clear();
  KeyStep keys(step, call.client.database, call.client.skips_signals, lock_tag_of(call.user()));
  call.step = &keys;
  call.changes = &changes.emplace(call.client);
  auto done = work(call);
  call.step = nullptr;
  call.changes = nullptr;
  if (!keys.outcome()) done = keys.outcome();
  const int32_t added = changes->added_keys = keys.count_added_keys();
  if (done && added > 0) done = claim_quota(call, QuotaKind::locks, static_cast<uint32_t>(added));
  return done;
}

void finish_step(Call& call, const StepChanges& changes, Position position) {
  Service& service = call.service;
  changes.finish(position, call.reply, service.grants);
  if (changes.added_keys < 0)
    return_quota(call, QuotaKind::locks, static_cast<uint32_t>(-changes.added_keys));
  for (const std::string& lease : changes.news.leases) service.lines.call_first(lease);
  for (const auto& [channel, message] : changes.news.messages)
    service.channels.publish(channel, message);
}

// The result is durable already, so the answer waits for nothing.
Result<void> finish_forwarded_step(Call& call, const Result<Position>& position) {
  const std::shared_ptr<ForwardedStep> step = std::exchange(call.client.step, nullptr);
  call.condition = {.is_forwarded = true};
  if (position) {
    call.reply = std::move(step->reply);
    finish_step(call, *step->changes, *position);
    return {};
  }
  // The connection ends, as it does on a leader (answer_queue.h).
  if (position.error().code == Code::outcome_unknown)
    call.condition = {
        .level = Level::durable,
        .effect = step->remote.may_have_written() ? Effect::changes_leases : Effect::reads,
        .lsn = UINT64_MAX,
        .is_forwarded = true};
  return without_redirect(position.error());
}

Result<void> forward_step(Call& call, const std::function<Result<void>(Call&)>& work) {
  if (!call.client.step) call.client.step = std::make_shared<ForwardedStep>(options_of_lock(call));
  ForwardedStep& step = *call.client.step;
  const auto result = step.remote.run(
      call.file->core(), call.service.forwarder.caller(),
      [&](LeaseStep& remote) { return run_work(call, work, remote, step.changes); });
  step.reply = call.reply;
  return result ? finish_forwarded_step(call, *result)
                : await_own_call(call, call.client.step->remote.call());
}

Result<void> try_step(Call& call, const std::function<Result<void>(Call&)>& work) {
  if (call.client.step) {
    api::RemoteStep& remote = call.client.step->remote;
    if (!remote.call()->is_done()) return await_own_call(call, call.client.step->remote.call());
    if (const auto result = remote.take_answer()) return finish_forwarded_step(call, *result);
  }
  if (!call.routing_key.empty() && slots_of(call.service)) call.slot = slot_of(call.routing_key);
  if (auto entered = call.enter_to_change(Effect::changes_leases); !entered) return entered;
  call.service.scripts.renew_budget();
  if (call.is_forwarded) return forward_step(call, work);
  const LockAttempt attempt(call);
  uint32_t tries = 0;
  std::optional<StepChanges> changes;
  const auto position = call.file->session().change_leases([&](LeaseStep& step) -> Result<void> {
    if (++tries <= kStepTriesMax) return run_work(call, work, step, changes);
    return redis_error(
        "TRYAGAIN other processes keep changing these keys. Nothing was changed, so send the "
        "request again");
  });
  if (position) {
    finish_step(call, *changes, *position);
    if (changes->needs_commit()) call.needs_confirmation = false;
    return {};
  }
  return call.free_leases.empty() ? position.error()
                                  : keep_free_after_failure(call, position.error());
}

// Follows a step of a script that is split, or one that was too large. The other connections have
// their turn before the next step.
Result<void> continue_split_script(Call& call, const Result<void>& step) {
  std::shared_ptr<SplitScript>& split = call.client.split_script;
  if (!split) {
    if (!is_keyword(call.words[0], "eval") && !is_keyword(call.words[0], "evalsha")) return step;
    split = std::make_shared<SplitScript>();
  } else if (step ? split->finish_step() : !split->shrink_steps()) {
    return step;
  }
  call.client.retry_ms = call.service.loop.now_ms();
  return call.postpone(
      base::error_of(Code::wait_timeout, "the script has not renewed all its locks in time"));
}

constexpr Command kStepCommands[] = {
    {"evalsha", -3, run_evalsha, kInStep | kQueueable | kCountsKeys | kWrites},
    {"eval", -3, run_eval, kInStep | kQueueable | kCountsKeys | kWrites},
    {"script", -2, run_script},
    {"multi", 1, run_multi, kImmediate},
    {"exec", 1, run_exec, kImmediate | kEndsTransaction},
    {"discard", 1, run_discard, kImmediate | kEndsTransaction},
    {"watch", -2, run_watch, kImmediate, kAllKeys},
    {"unwatch", 1, run_unwatch, kQueueable},
};

}  // namespace

Commands step_commands() { return kStepCommands; }

// A lock must be released even if the table or the quota has no room for the signal that its
// library leaves.
Result<void> run_step(Call& call, const std::function<Result<void>(Call&)>& work) {
  auto done = try_step(call, work);
  if (done ? call.client.split_script != nullptr
           : done.error().reason == base::Reason::step_too_large)
    return continue_split_script(call, done);
  if (done) return done;
  if (done.error().code == Code::quota_exceeded)
    done = confirm_over_quota(call, QuotaKind::locks, done.error());
  const Code code = done.error().code;
  const bool is_growth_late =
      code == Code::backpressure && call.service.loop.now_ms() >= call.half_time_ms();
  const bool is_full = code == Code::book_full || code == Code::quota_exceeded || is_growth_late;
  if (is_full && !std::exchange(call.client.skips_signals, true)) return run_step(call, work);
  return done;
}

Result<void> queue_command(Call& call, const Command& command) {
  Transaction& transaction = call.client.transaction;
  if (!command.is(kQueueable))
    return base::bad_argument("MULTI: a transaction can contain only lock commands. Send " +
                              base::quoted(command.name) + " outside MULTI");
  const BookFile* const file = call.service.file();
  if (command.is(kInStep) && file && !file->leads() && !may_forward(call)) return Code::not_leader;
  size_t bytes = transaction.queue_bytes;
  for (const std::string_view word : call.words) bytes += sizeof(std::string) + word.size();
  if (bytes > kQueueBytesMax) return base::bad_argument("MULTI: expected at most 1MiB of commands");
  transaction.queue_bytes = bytes;
  transaction.queue.emplace_back(call.words.begin(), call.words.end());
  return answered(call.reply.status("QUEUED"));
}

}  // namespace casbook::gateway
