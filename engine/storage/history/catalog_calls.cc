#include "history/catalog_calls.h"

#include <algorithm>
#include <cstring>

#include "api/history_client.h"
#include "arena/header.h"
#include "base/error.h"
#include "log/incarnations.h"

namespace casbook::history {

namespace {

enum class CatalogCall : uint64_t { contents = 1, read, find, chunks };

// Replies start small and grow, so that both a short read and a long scan are cheap.
constexpr uint64_t kRecordsInFirstRead = 128;
constexpr uint64_t kRecordsInReadMax = 32'768;
constexpr uint64_t kReadReplyWords = 1 << 19;
constexpr size_t kKeysInCallMax = kCatalogCallWordsMax - 16;
static_assert(2 * kRecordsInReadMax < kKeysInCallMax);

using Words = std::vector<uint64_t>;

template <class T>
concept WholeWords = std::has_unique_object_representations_v<T> && sizeof(T) % 8 == 0;

template <WholeWords T>
void put_words(Words& words, const T& value) {
  const auto parts = std::bit_cast<std::array<uint64_t, sizeof value / 8>>(value);
  words.insert(words.end(), parts.begin(), parts.end());
}

template <WholeWords T>
void put_words(Words& words, const std::vector<T>& list) {
  words.push_back(list.size());
  for (const T& item : list) put_words(words, item);
}

template <class... T>
Words encode_words(const T&... values) {
  Words words;
  (put_words(words, values), ...);
  return words;
}

template <WholeWords T>
bool take_words(std::span<const uint64_t>& rest, T& value) {
  if (rest.size_bytes() < sizeof value) return false;
  std::memcpy(static_cast<void*>(&value), rest.data(), sizeof value);
  rest = rest.subspan(sizeof value / 8);
  return true;
}

template <WholeWords T>
bool take_words(std::span<const uint64_t>& rest, std::vector<T>& list) {
  uint64_t count = 0;
  if (!take_words(rest, count) || count > rest.size_bytes() / sizeof(T)) return false;
  list.resize(count);
  return std::ranges::all_of(list, [&](T& item) { return take_words(rest, item); });
}

// Returns whether the words consist of exactly these values.
template <class... T>
bool decode_words(std::span<const uint64_t> words, T&... values) {
  return (take_words(words, values) && ...) && words.empty();
}

Error malformed_reply() {
  return base::error_of(Code::damaged, "the daemon's reply about its catalog is malformed");
}

Error malformed_call() { return base::bad_argument("the call to the catalog is malformed"); }

class DaemonSource final : public Source {
 public:
  explicit DaemonSource(std::shared_ptr<api::Core> core) : core_(std::move(core)) {}

  Result<void> open(std::chrono::milliseconds timeout) {
    const auto reply = call(CatalogCall::contents, {}, timeout);
    if (!reply) return reply.error();
    if (!decode_words(*reply, contents_.dropped_lsn, contents_.begins_ms, contents_.stored,
                      contents_.index_runs, contents_.unindexed_files, contents_.unreadable))
      return malformed_reply();
    return {};
  }

  const Contents& contents() const override { return contents_; }

  Result<void> read(Selection& wanted, const LayoutSink& begin,
                    const WordSink& sink) const override {
    const uint64_t count =
        std::clamp(4 * wanted.taken_count(), kRecordsInFirstRead, kRecordsInReadMax);
    const auto reply = call(CatalogCall::read, encode_words(wanted.list_next(count)));
    if (!reply) return reply.error();
    std::span<const uint64_t> rest = *reply;
    if (rest.empty()) return {};
    arena::FixedHeader layout{};
    if (!take_words(rest, layout) || layout.checksum != arena::checksum_of(layout))
      return malformed_reply();
    begin(layout);
    for (; !rest.empty() && !wanted.is_done(); wanted.advance()) {
      const size_t size = rest.size() < log::kRecordHeadWords ? 0 : log::encoded_words(rest[1]);
      if (size == 0 || size > rest.size() || !log::is_record(rest.first(size)) ||
          position_in(rest).lsn() != wanted.next())
        return malformed_reply();
      if (!sink(rest.first(size))) break;
      rest = rest.subspan(size);
    }
    return {};
  }

  Result<Words> find(const IndexQuery& query) const override {
    Words lsns;
    for (auto rest = query.keys; !rest.empty();) {
      const auto keys = rest.first(std::min(rest.size(), kKeysInCallMax));
      rest = rest.subspan(keys.size());
      const auto found = call_for_list<uint64_t>(
          CatalogCall::find, encode_words(query.pick, query.records, query.count_max,
                                          Words(keys.begin(), keys.end())));
      if (!found) return found.error();
      lsns.insert(lsns.end(), found->begin(), found->end());
    }
    return lsns;
  }

  Result<std::vector<Dates>> read_chunks(Range records) const override {
    return call_for_list<Dates>(CatalogCall::chunks, encode_words(records));
  }

 private:
  Result<Words> call(CatalogCall kind, const Words& arguments,
                     std::chrono::milliseconds timeout = kCatalogCallTimeout) const {
    Words words = encode_words(kind, log::current_incarnation(core_->store));
    words.insert(words.end(), arguments.begin(), arguments.end());
    auto reply = api::ask_history(
        *core_, {.kind = api::HistoryKind::catalog, .count_max = words.size()}, timeout, words);
    if (!reply) return reply.error();
    return std::move(reply->records);
  }

  template <class Item>
  Result<std::vector<Item>> call_for_list(CatalogCall kind, const Words& arguments) const {
    const auto reply = call(kind, arguments);
    if (!reply) return reply.error();
    std::vector<Item> list;
    if (!decode_words(*reply, list)) return malformed_reply();
    return list;
  }

  const std::shared_ptr<api::Core> core_;
  Contents contents_;
};

Words answer_contents(const Contents& contents) {
  return encode_words(contents.dropped_lsn, contents.begins_ms, contents.stored,
                      contents.index_runs, contents.unindexed_files, contents.unreadable);
}

Result<Words> answer_read(const Source& source, std::span<const uint64_t> arguments) {
  std::vector<Range> ranges;
  if (!decode_words(arguments, ranges) || ranges.empty()) return malformed_call();
  Selection wanted;
  uint64_t reach = 0;
  for (const Range& range : ranges) {
    if (range.is_empty() || range.first <= std::exchange(reach, range.last))
      return malformed_call();
    wanted.add(range);
  }
  Words reply;
  // A reply that grows by copying would take half the time of a long scan.
  reply.reserve(kReadReplyWords + sizeof(log::EncodedRecord) / sizeof(uint64_t));
  const auto begin = [&](const arena::FixedHeader& layout) { put_words(reply, layout); };
  const auto read = source.read(wanted, begin, [&](std::span<const uint64_t> record) {
    reply.insert(reply.end(), record.begin(), record.end());
    return reply.size() < kReadReplyWords;
  });
  if (!read) return read.error();
  return reply;
}

Result<Words> answer_find(const Source& source, std::span<const uint64_t> arguments) {
  IndexQuery query{};
  Words keys;
  if (!decode_words(arguments, query.pick, query.records, query.count_max, keys) || keys.empty() ||
      !std::ranges::is_sorted(keys) || query.pick > IndexQuery::Pick::all || query.count_max == 0)
    return malformed_call();
  query.keys = keys;
  const auto lsns = source.find(query);
  if (!lsns) return lsns.error();
  return encode_words(*lsns);
}

Result<Words> answer_chunks(const Source& source, std::span<const uint64_t> arguments) {
  Range records;
  if (!decode_words(arguments, records)) return malformed_call();
  const auto chunks = source.read_chunks(records);
  if (!chunks) return chunks.error();
  return encode_words(*chunks);
}

}  // namespace

Result<std::shared_ptr<const Source>> ask_daemon(const std::shared_ptr<api::Core>& core,
                                                 std::chrono::milliseconds timeout) {
  auto source = std::make_shared<DaemonSource>(core);
  if (auto opened = source->open(timeout); !opened) return opened.error();
  return std::shared_ptr<const Source>(std::move(source));
}

Result<Words> answer_catalog_call(Catalog& catalog, std::span<const uint64_t> call) {
  CatalogCall kind{};
  uint64_t incarnation = 0;
  if (!take_words(call, kind) || !take_words(call, incarnation)) return malformed_call();
  // Records come with their layout, so a reader may continue across a resize.
  if (incarnation != log::current_incarnation(catalog.core()->store)) return Code::book_moved;
  const auto listing = catalog.list();
  if (!listing) return listing.error();
  if (kind == CatalogCall::contents) return answer_contents((*listing)->contents());
  if (kind == CatalogCall::read) return answer_read(**listing, call);
  if (kind == CatalogCall::find) return answer_find(**listing, call);
  if (kind == CatalogCall::chunks) return answer_chunks(**listing, call);
  return malformed_call();
}

}  // namespace casbook::history
