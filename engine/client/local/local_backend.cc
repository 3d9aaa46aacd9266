#include "client/local/local_backend.h"

#include "api/history_client.h"
#include "base/sleep.h"
#include "client/calls/resolution.h"
#include "client/local/local_round.h"

namespace casbook::client {

namespace {

// New answers join the wait after this time at the latest.
constexpr std::chrono::milliseconds kLevelWaitMax{5};

const AttachedFile& file_of(const Errand& errand) {
  CASBOOK_ASSERT(errand.notes != nullptr);
  return *static_cast<const AttachedFile*>(errand.notes.get());
}

// Waits until the file has all that the cluster acknowledged before this call.
Result<void> catch_up(const AttachedFile& file) {
  if (!file.core->store.is_replicated())
    return file.core->has_moved_by_now() ? Code::book_moved : Result<void>();
  if (auto confirmed = file.named.confirm_read(kRoundTimeout); !confirmed) return confirmed.error();
  if (BookAccess::core_of(file.named) != file.core) return Code::book_moved;
  return {};
}

Try commit_in_seat(AttachedBook::Seat& seat, const AnyRequest& request) {
  const Transfer* const single = std::get_if<Transfer>(&request);
  const auto direct = single ? seat.plain_payer->try_pay(*single, *seat.session) : std::nullopt;
  if (direct && *direct) {
    const Receipt& receipt = **direct;
    return {AnyAnswer(Paid{receipt.position, receipt.time_ms, receipt.replayed})};
  }
  LocalTransfer transfer(*seat.file, request);
  FileView view(*seat.file, false, {});
  const auto resolved = transfer.resolve(view);
  if (view.is_postponed()) return Try::handed_to(Stage::searches);
  if (!resolved) return {resolved.error()};
  return {direct ? transfer.explain(direct->error()) : transfer.commit(*seat.session)};
}

class LocalBackend final : public Backend {
 public:
  LocalBackend(std::string_view name, const ClientOptions& options)
      : level_(options.level), attached_(name, options) {}

  Result<void> open() {
    const auto file = attached_.find_file();
    if (!file) return file.error();
    const api::Core& core = *(*file)->core;
    return check_level_offered(level_, api::best_level(core), core.store.is_replicated());
  }

  Try attempt_at_once(const AnyRequest& request, Errand* errand) override;
  void attempt(Stage stage, Errands errands) override;
  void close() override {
    stop_.request_stop();
    attached_.close();
  }

 private:
  Result<void> await_level(const Errand& errand, std::chrono::milliseconds timeout) const;
  void await_levels(Errands errands) const;

  const Level level_;
  std::stop_source stop_;
  AttachedBook attached_;
  std::array<api::Caller, kStageCount> callers_;
};

Try LocalBackend::attempt_at_once(const AnyRequest& request, Errand* errand) {
  const auto taken = attached_.try_take_seat();
  if (!taken) return Try::handed_to(Stage::transfers);
  const FilePtr& file = taken->seat->file;
  const api::Core& core = *file->core;
  if (!api::check_leading(core) || !api::check_level(core, level_))
    return Try::handed_to(Stage::transfers);
  const int64_t begun_ns = errand ? base::boot_clock_ns() : 0;
  Try first = commit_in_seat(*taken->seat, request);
  if (first.end == Try::End::handed_on || (first.result && !errand)) return first;
  if (first.result && errand) errand->add_doubt(Doubt::may_have_run, begun_ns);
  const bool is_current = !first.result && !core.store.is_replicated() && catch_up(*file);
  finish_in_file({*this, attached_, file, level_, Stage::transfers, is_current}, request, errand,
                 first);
  return first;
}

void LocalBackend::attempt(Stage stage, Errands errands) {
  CASBOOK_ASSERT(!errands.empty());
  if (stage == Stage::levels) return await_levels(errands);
  const bool must_be_current =
      stage == Stage::reads || stage == Stage::searches || stage == Stage::statements;
  auto file = attached_.find_file();
  if (file && must_be_current)
    if (auto current = catch_up(**file); !current) file = current.error();
  if (!file) {
    for (Errand* const errand : errands) errand->last = Try::failure(file.error());
    return;
  }
  api::stop_searches_with(stop_.get_token());
  const RoundSetting setting{*this, attached_, *file, level_, stage, must_be_current};
  LocalRound(setting, callers_[static_cast<size_t>(stage)]).run(errands);
}

Result<void> LocalBackend::await_level(const Errand& errand,
                                       std::chrono::milliseconds timeout) const {
  const AttachedFile& file = file_of(errand);
  return api::wait_held(*file.core, errand.awaited, level_for(errand.request, file, level_),
                        timeout);
}

// Nothing is undone within a file, so a position that has reached a level there vouches for all
// earlier ones. An answer that its file has lost is tried again, whether it was a receipt or not.
void LocalBackend::await_levels(Errands errands) const {
  const Errand& oldest =
      **std::ranges::min_element(errands, {}, [](const Errand* one) { return one->awaited.value; });
  // That wait ends at once while the daemon is stopped.
  if (!await_level(oldest, kLevelWaitMax) && !api::check_journal(*file_of(oldest).core))
    base::sleep_ns(kLevelWaitMax.count() * base::kNsPerMs);
  const Errand* unreached = nullptr;
  for (Errand* const errand : errands) {
    const bool is_durable =
        errand->awaited.lsn() <= log::durable_position(file_of(*errand).core->store).lsn();
    if (!is_durable && unreached && errand->notes == unreached->notes &&
        errand->awaited >= unreached->awaited &&
        errand->request.index() == unreached->request.index())
      continue;
    const auto reached = is_durable ? Result<void>() : await_level(*errand, {});
    if (!reached && reached.error().code == Code::outcome_unknown) {
      unreached = errand;
      continue;
    }
    errand->last.end = Try::End::judged;
    if (!reached) errand->last = Try::failure(reached.error());
    errand->notes.reset();
  }
}

}  // namespace

Result<std::unique_ptr<Backend>> open_local_backend(std::string_view name,
                                                    const ClientOptions& options) {
  auto backend = std::make_unique<LocalBackend>(name, options);
  if (auto opened = backend->open(); !opened) return opened.error();
  return std::unique_ptr<Backend>(std::move(backend));
}

}  // namespace casbook::client
