#include "daemon/cluster/run_transfer.h"

#include <algorithm>
#include <cstring>

#include "base/error.h"
#include "journal/directory_storage.h"
#include "spill/run_copy.h"

namespace casbook::daemon {

namespace {

constexpr uint64_t kRunsRequest[] = {book::kIdRunMagic};

// Errors: damaged if the frame does not consist of whole values; backpressure if it is the last.
template <class Value>
Result<void> receive_values(CatchUpChannel& channel, std::vector<Value>& values) {
  std::vector<std::byte> frame;
  bool is_last = false;
  if (auto received = channel.receive(frame, is_last); !received) return received;
  if (is_last) return base::error_of(Code::backpressure, "the other host has sent no ID runs");
  if (frame.size() % sizeof(Value) != 0)
    return base::error_of(Code::damaged, "a frame of the ID runs is malformed");
  values.resize(frame.size() / sizeof(Value));
  std::ranges::copy(frame, std::as_writable_bytes(std::span(values)).begin());
  return {};
}

}  // namespace

bool is_runs_request(std::span<const std::byte> frame) {
  return std::ranges::equal(frame, std::as_bytes(std::span(kRunsRequest)));
}

Result<void> give_runs(CatchUpChannel& channel, const std::string& journal_directory,
                       const std::function<void(uint64_t)>& pace) {
  const std::string directory = book::id_runs_path(journal_directory);
  auto chain = spill::open_chain(directory);
  if (!chain) return chain.error();
  std::erase_if(chain->runs, [&](const book::RunReader& run) {
    return spill::is_suspect(directory, run.range());
  });
  const std::vector<book::SpillRange> offered = chain->ranges();
  if (auto sent = channel.send(std::as_bytes(std::span(offered))); !sent) return sent;
  std::vector<uint8_t> wanted;
  if (auto received = receive_values(channel, wanted); !received) return received;
  for (size_t i = 0; i < std::min(wanted.size(), offered.size()); ++i) {
    if (wanted[i] == 0) continue;
    auto sent = spill::send_run(chain->runs[i], [&](std::span<const book::RunPage> pages) {
      pace(pages.size_bytes());
      return channel.send(std::as_bytes(pages));
    });
    if (!sent && sent.error().code == Code::damaged) spill::mark_suspect(directory, offered[i]);
    if (!sent) return sent;
  }
  return channel.send({}, true);
}

Result<std::vector<book::SpillRange>> fetch_runs(
    const transport::ClusterKeys& keys, const CatchUpQuestion& question,
    const std::string& directory, const std::function<bool(book::SpillRange)>& is_wanted) {
  const auto storage = journal::DirectoryStorage::open(directory);
  if (!storage) return storage.error();
  auto channel = CatchUpChannel::connect(question.address, keys, question.name, question.channel);
  if (!channel) return channel.error();
  if (auto sent = channel->send(std::as_bytes(std::span(kRunsRequest))); !sent) return sent.error();
  std::vector<book::SpillRange> offered;
  if (auto received = receive_values(*channel, offered); !received) return received.error();
  std::vector<uint8_t> wanted(offered.size());
  std::ranges::transform(offered, wanted.begin(), is_wanted);
  if (auto sent = channel->send(std::as_bytes(std::span(wanted))); !sent) return sent.error();
  std::vector<book::RunPage> pages;
  for (size_t i = 0; i < offered.size(); ++i) {
    spill::RunReceiver receiver(**storage, offered[i]);
    while (wanted[i] != 0 && !receiver.is_whole()) {
      if (auto received = receive_values(*channel, pages); !received) return received.error();
      if (auto taken = receiver.take(pages); !taken) return taken.error();
    }
  }
  // The server counts a connection that ends before its last frame as broken.
  (void)!receive_values(*channel, wanted);
  return offered;
}

}  // namespace casbook::daemon
