#include "daemon/cluster/repair_transfer.h"

#include <cstring>

#include "base/error.h"
#include "journal/checkpoint.h"
#include "journal/entry_mending.h"
#include "journal/entry_scan.h"

namespace casbook::daemon {

static_assert(sizeof(RepairRequest) == 40 &&
              std::has_unique_object_representations_v<RepairRequest>);

namespace {

Error explain_missing_entry(const RepairSource& source, uint64_t index) {
  const auto is_compacted = journal::is_entry_compacted(source.storage, index);
  if (!is_compacted) return is_compacted.error();
  if (!*is_compacted && index > source.last_index)
    return base::error_for(base::Reason::entry_absent, "", std::to_string(index));
  return base::error_of(Code::past_missing, "this host's entry " + std::to_string(index) +
                                                " is compacted, damaged or not written yet");
}

Result<void> send_entry(const RepairSource& source, uint64_t index,
                        const history::MessageSink& sink) {
  const auto found = journal::find_intact_entry(source.storage, index);
  if (!found) return found.error();
  if (!*found) return explain_missing_entry(source, index);
  std::vector<std::byte> message;
  journal::encode(journal::copy_of((*found)->header, (*found)->body), message);
  return sink(message);
}

// A node that has not heard a leader yet still knows that its checkpoints are committed.
Result<Position> find_committed(const RepairSource& source) {
  const auto names = journal::list_checkpoints(source.storage);
  if (!names) return names.error();
  const auto newest = names->empty() ? std::nullopt : journal::checkpoint_position(names->front());
  return std::max(source.history.committed, newest.value_or(Position{}));
}

void suspect_record(const OwnHistory& history, uint64_t lsn) {
  const auto has_it = [&](history::Range known) { return known.has(lsn); };
  if (history.suspect && std::ranges::none_of(history.damaged, has_it)) history.suspect(lsn);
}

Result<void> send_stored_ranges(const RepairSource& source, Position committed,
                                const history::MessageSink& sink) {
  auto stored_ranges = history::read_stored_ranges(source.storage.describe(), committed);
  if (!stored_ranges) return stored_ranges.error();
  for (const history::Range& range :
       history::subtract_ranges(stored_ranges->damaged, source.history.damaged))
    suspect_record(source.history, range.first);
  stored_ranges->damaged =
      history::unite_ranges(std::move(stored_ranges->damaged), source.history.damaged);
  const std::vector<uint64_t> words = history::encode_stored_ranges(*stored_ranges);
  return sink(std::as_bytes(std::span(words)));
}

}  // namespace

std::optional<RepairRequest> decode_repair_request(std::span<const std::byte> frame) {
  RepairRequest request;
  if (frame.size() != sizeof request) return std::nullopt;
  std::ranges::copy(frame, std::as_writable_bytes(std::span(&request, 1)).begin());
  if (request.kind != RepairRequest::Kind::entry && request.kind != RepairRequest::Kind::records &&
      request.kind != RepairRequest::Kind::stored_ranges)
    return std::nullopt;
  return request;
}

Result<void> answer_repair(const RepairSource& source, const RepairRequest& request,
                           const history::MessageSink& sink) {
  if (request.kind == RepairRequest::Kind::entry) return send_entry(source, request.index, sink);
  const auto committed = find_committed(source);
  if (!committed) return committed.error();
  if (request.kind == RepairRequest::Kind::stored_ranges)
    return send_stored_ranges(source, *committed, sink);
  history::Range rest{request.records.first.lsn(), request.records.last.lsn()};
  auto sent = history::send_records(source.storage.describe(), *committed, rest, sink);
  if (!sent && journal::is_damage(sent.error().code)) suspect_record(source.history, rest.first);
  return sent;
}

Result<void> give_repair(CatchUpChannel& channel, const RepairSource& source,
                         const RepairRequest& request, const std::function<void(uint64_t)>& pace) {
  const auto send = [&](std::span<const std::byte> message) {
    pace(message.size());
    return channel.send(message);
  };
  const auto sent = answer_repair(source, request, send);
  // The last frame is empty after a success. Otherwise it has the reason's byte and the message.
  const std::string why =
      sent ? "" : static_cast<char>(sent.error().reason) + base::cause_of(sent.error());
  return channel.send(std::as_bytes(std::span(why)), true);
}

Result<void> fetch_repair(const transport::ClusterKeys& keys, const CatchUpQuestion& question,
                          RepairRequest request, const history::MessageSink& sink) {
  request.shape = question.request.shape;
  auto channel = CatchUpChannel::connect(question.address, keys, question.name, question.channel);
  if (!channel) return channel.error();
  if (auto sent = channel->send(std::as_bytes(std::span(&request, 1))); !sent) return sent;
  std::vector<std::byte> frame;
  // Bounded by what was asked for, because the sink refuses anything else.
  for (bool is_last = false;;) {
    if (auto received = channel->receive(frame, is_last); !received) return received;
    if (is_last) break;
    if (auto taken = sink(frame); !taken) return taken;
  }
  if (frame.empty()) return {};
  return Error{.code = Code::past_missing,
               .detail = {reinterpret_cast<const char*>(frame.data()) + 1, frame.size() - 1},
               .reason = static_cast<base::Reason>(frame[0])};
}

}  // namespace casbook::daemon
