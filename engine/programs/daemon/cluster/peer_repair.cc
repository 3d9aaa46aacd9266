#include "daemon/cluster/peer_repair.h"

#include "base/error.h"
#include "daemon/cluster/repair_transfer.h"
#include "shared/event_log.h"

namespace casbook::daemon {

namespace {

using MustStop = std::function<bool()>;

// Returns the first host with which the attempt succeeds.
Result<uint64_t> try_each_peer(const CatchUp& catch_up, const MustStop& must_stop,
                               const std::function<Result<void>(const CatchUpQuestion&)>& attempt) {
  std::string answers;
  for (const CatchUpQuestion& question : catch_up.address_peers(must_stop)) {
    const auto done = attempt(question);
    if (done) return question.name.server;
    if (must_stop()) return Code::wait_cancelled;
    answers += (answers.empty() ? "node " : ", node ") + std::to_string(question.name.server) +
               ": " + (done.error().detail.empty() ? done.error().message() : done.error().detail);
  }
  return base::error_of(Code::not_served, answers);
}

Result<void> mend_entry_from_peers(const CatchUp& catch_up, const journal::JournalEnd& after,
                                   const MustStop& must_stop) {
  const CatchUp::Node& node = catch_up.node();
  const auto from = try_each_peer(catch_up, must_stop, [&](const CatchUpQuestion& question) {
    Result<void> mended = base::error_of(Code::past_missing, "it has sent no entry");
    const auto mend = [&](std::span<const std::byte> frame) -> Result<void> {
      const auto message = journal::decode_copy_message(frame);
      const auto* const entry = message ? std::get_if<journal::CopyEntry>(&*message) : nullptr;
      const auto fits =
          entry ? journal::mend_entry(*node.storage, node.state.journal_id, after, *entry) : false;
      if (!fits) return fits.error();
      if (!*fits) return base::error_of(Code::damaged, "its entry cannot be proven to be the same");
      mended = {};
      return {};
    };
    const auto fetched = fetch_repair(catch_up.keys(), question, {.index = after.index + 1}, mend);
    return mended || fetched ? mended : fetched;
  });
  if (!from) return from.error();
  log_event(Severity::warn, "entry_repaired",
            {{"index", after.index + 1},
             {"segment", after.segment},
             {"offset", after.offset},
             {"from", *from}});
  return {};
}

Result<void> mend_archive_from_peers(const CatchUp& catch_up, const DamagedArchiveFile& file,
                                     const MustStop& must_stop) {
  const auto from = try_each_peer(catch_up, must_stop, [&](const CatchUpQuestion& question) {
    past::ArchiveMender mender(file.archive, file.book, file.bounds);
    const auto fetched = fetch_repair(
        catch_up.keys(), question, {.kind = RepairRequest::Kind::records, .records = file.bounds},
        [&](std::span<const std::byte> message) { return mender.take(message); });
    return fetched ? mender.finish() : fetched;
  });
  if (!from) return from.error();
  log_event(Severity::warn, "archive_repaired", {{"name", file.bounds.name()}, {"from", *from}});
  return {};
}

}  // namespace

PeerRepairs offer_peer_repairs(CatchUp& catch_up) {
  return {.mend_entry = std::bind_front(mend_entry_from_peers, std::cref(catch_up)),
          .mend_archive = std::bind_front(mend_archive_from_peers, std::cref(catch_up))};
}

Result<void> replace_journal(CatchUp& catch_up, const journal::OwnLog& own,
                             const MustStop& must_stop) {
  const Error too_short = base::error_of(
      Code::past_missing, "its log may lack entries that this host has acknowledged");
  const auto replace = [&](const CatchUpQuestion& question) -> Result<void> {
    const auto offer = peek_at_copy(catch_up.keys(), question);
    if (!offer) return offer.error();
    if (!journal::may_install(offered_by(*offer), own)) return too_short;
    if (auto fetched = catch_up.fetch(question); !fetched) return fetched;
    const auto is_installed = catch_up.install(own);
    if (!is_installed) return is_installed.error();
    return *is_installed ? Result<void>() : too_short;
  };
  const auto from = try_each_peer(catch_up, must_stop, replace);
  return from ? Result<void>() : from.error();
}

}  // namespace casbook::daemon
