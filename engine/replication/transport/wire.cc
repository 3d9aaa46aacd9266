#include "transport/wire.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/limits.h"
#include "base/probe.h"

namespace casbook::transport {

static_assert(std::endian::native == std::endian::little, "the wire is little-endian");

namespace {

using base::Mutant;
using base::mutated;
using journal::EntryType;

// Numbers are on the wire: those of the alternatives of Frame, from 1.
constexpr uint8_t kind_of(const Frame& frame) { return static_cast<uint8_t>(frame.index() + 1); }

// --- the fields of each frame, in the order of the wire: for the Writer and the Reader alike ---

template <class T, class Frame>
concept Is = std::is_same_v<std::remove_const_t<T>, Frame>;

// The length of a FewOf, in one byte.
template <class List>
struct CountOf {
  List& list;
};
template <class List>
CountOf(List&) -> CountOf<List>;

void fields(auto& io, Is<DataFrame> auto& f) {
  io(f.type, f.term, f.index, f.first_lsn, f.count, f.total, f.offset, f.piece);
}
void fields(auto& io, Is<TermRun> auto& f) { io(f.count, f.term); }
void fields(auto& io, Is<ReferenceFrame> auto& f) {
  io(f.version, f.term, f.prev_index, f.prev_term, f.commit, f.round, CountOf{f.runs},
     CountOf{f.destinations}, f.runs, f.destinations);
}
void fields(auto& io, Is<AppendResult> auto& f) {
  io(f.version, f.term, f.rejected, f.last_index, f.features, f.capacity);
}
void fields(auto& io, Is<VoteRequest> auto& f) {
  io(f.version, f.term, f.candidate, f.last_index, f.last_term, f.disrupt_leader, f.is_pre_vote);
}
void fields(auto& io, Is<VoteResult> auto& f) {
  io(f.version, f.term, f.is_granted, f.is_pre_vote, f.features, f.capacity);
}
void fields(auto& io, Is<TimeoutNow> auto& f) { io(f.version, f.term, f.last_index, f.last_term); }
void fields(auto& io, Is<Received> auto& f) { io(f.term, f.index, f.round); }
void fields(auto& io, Is<Hole> auto& f) { io(f.index, f.entries, f.first_granule, f.granules); }
void fields(auto& io, Is<NakFrame> auto& f) { io(CountOf{f.holes}, f.holes); }
void fields(auto& io, Is<KnownRun> auto& f) { io(f.storage_id, f.starts, f.boot, f.synced_index); }
void fields(auto& io, Is<HelloFrame> auto& f) {
  io(f.challenge, f.shape, f.ciphers, f.known, f.settings);
}
void fields(auto& io, Is<WelcomeFrame> auto& f) {
  io(f.answer, f.shape, f.ciphers, f.storage_id, f.known_storage_id, f.starts, f.known);
}
void fields(auto& io, Is<PulseFrame> auto& f) { io(f.multicast_seen, f.clock, f.echo, f.held_ns); }
void fields(auto& io, Is<Offer> auto& f) { io(f.term, f.base_index, f.base_term); }
void fields(auto& io, Is<ProbeSeenFrame> auto& f) { io(f.bytes); }
void fields(auto& io, Is<Position> auto& f) { io(f.value); }
void fields(auto& io, Is<PlaceSums> auto& f) { io(f.plain, f.weighted); }
void fields(auto& io, Is<DigestBlock> auto& f) { io(f.left_out, f.sums); }
void fields(auto& io, Is<Digest> auto& f) {
  io(f.term, f.number, f.index, f.position, f.entries_before, f.entries, f.first_unit, f.blocks);
}
void fields(auto& io, Is<DigestAnswer> auto& f) {
  io(f.term, f.number, f.equal, f.are_entries_equal, f.differing, f.sums);
}
void fields(auto& io, Is<DigestVerdict> auto& f) { io(f.term, f.number, f.is_of_majority); }
void fields(auto& io, Is<IntroductionFrame> auto& f) { io(f.address); }
void fields(auto& io, Is<DiskWanted> auto& f) { io(f.term, f.index, f.is_alone); }
void fields(auto& io, Is<EntryMark> auto& f) { io(f.index, f.term, f.chain); }
void fields(auto& io, Is<HistoryQuestion> auto& f) {
  io(f.term, f.committed_index, f.committed, f.last);
}
void fields(auto& io, Is<HistoryAnswer> auto& f) {
  io(f.term, f.last_index, f.committed, f.shared, f.is_undone);
}
void fields(auto& io, Is<DiskNotice> auto& f) {
  io(f.is_older, f.refused_leader, f.shared, f.last);
}
void fields(auto& io, Is<Applied> auto& f) { io(f.term, f.index); }
void fields(auto& io, Is<CallData> auto& f) {
  io(f.term, f.boot, f.link, f.is_of_leader, f.is_closed, f.has_gap, f.received, f.commit, f.offset,
     f.bytes);
}
void fields(auto& io, Is<LeadWanted> auto& f) { io(f.term); }
void fields(auto& io, Is<LeaseClock> auto& f) { io(f.term, f.last, f.clock_ns); }
void fields(auto& io, Is<LeadWantedWithout> auto& f) { io(f.term, f.unreached); }
void fields(auto& io, Is<DatagramHeader> auto& f) {
  io(f.version, f.cipher, f.key, f.cluster, f.sender, f.destination, f.boot, f.seq);
}

// Only counts the bytes where it has no place for them.
class Writer {
 public:
  explicit Writer(std::byte* into) : into_(into) {}
  void operator()(const auto&... values) { (put(values), ...); }
  uint32_t bytes() const { return bytes_; }

 private:
  template <class T>
  void put(const T& value) {
    if constexpr (std::is_class_v<T>)
      fields(*this, value);
    else
      put(std::as_bytes(std::span(&value, 1)));
  }
  template <class List>
  void put(const CountOf<List>& of) {
    put(static_cast<uint8_t>(of.list.count));
  }
  template <class T, size_t kMax>
  void put(const FewOf<T, kMax>& few) {
    for (const T& item : few.list()) put(item);
  }
  void put(const std::vector<DigestBlock>& blocks) {
    put(static_cast<uint8_t>(blocks.size()));
    for (const DigestBlock& block : blocks) put(block);
  }
  void put(std::span<const std::byte> bytes) {
    if (into_ && !bytes.empty()) std::memcpy(into_ + bytes_, bytes.data(), bytes.size());
    bytes_ += static_cast<uint32_t>(bytes.size());
  }
  void put(const std::vector<std::byte>& bytes) { put(std::span(bytes)); }
  void put(std::string_view text) { put(std::as_bytes(std::span(text))); }
  void put(const ProbeFrame& probe) {
    if (into_) std::memset(into_ + bytes_, 0, probe.padding);
    bytes_ += probe.padding;
  }

  std::byte* const into_;
  uint32_t bytes_ = 0;
};

// Once something did not fit, is_good() stays false. Bytes and text take all that is left.
class Reader {
 public:
  explicit Reader(std::span<const std::byte> bytes) : left_(bytes) {}
  void operator()(auto&&... values) { (get(values), ...); }
  bool is_good() const { return is_good_; }
  bool is_at_end() const { return is_good_ && left_.empty(); }

 private:
  template <class T>
  void get(T& value) {
    if constexpr (std::is_class_v<T>) {
      fields(*this, value);
    } else if (is_good_ &= left_.size() >= sizeof value; is_good_) {
      std::memcpy(&value, left_.data(), sizeof value);
      left_ = left_.subspan(sizeof value);
    }
  }
  uint8_t get_byte(size_t max) {
    uint8_t byte = 0;
    get(byte);
    is_good_ &= byte <= max;
    return is_good_ ? byte : 0;
  }
  void get(bool& value) { value = get_byte(1) == 1; }
  template <class List>
  void get(CountOf<List>& of) {
    of.list.count = get_byte(List::capacity());
  }
  template <class T, size_t kMax>
  void get(FewOf<T, kMax>& few) {
    for (uint32_t i = 0; i < few.count; ++i) get(few.items[i]);
  }
  void get(std::vector<DigestBlock>& blocks) {
    blocks.resize(get_byte(kDigestBlocksMax));
    for (DigestBlock& block : blocks) get(block);
  }
  void get(std::span<const std::byte>& bytes) { bytes = std::exchange(left_, {}); }
  void get(std::vector<std::byte>& bytes) {
    bytes.assign(left_.begin(), left_.end());
    left_ = {};
  }
  void get(std::string_view& text) {
    text = {reinterpret_cast<const char*>(left_.data()), left_.size()}, left_ = {};
    is_good_ &= std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
  }
  void get(ProbeFrame& probe) {
    probe.padding = static_cast<uint32_t>(left_.size());
    is_good_ &= std::ranges::count(std::exchange(left_, {}), std::byte{0}) == probe.padding;
  }

  std::span<const std::byte> left_;
  bool is_good_ = true;
};

// --- fields that must not contradict one another ---

// Sums of indices and counts stay numbers. At 1 M entries a second it is reached after 292,000
// years.
constexpr uint64_t kIndexMax = INT64_MAX;

bool is_known(EntryType type) {
  return type == EntryType::records || type == EntryType::barrier || type == EntryType::change;
}

bool is_sound(const DataFrame& frame) {
  const uint64_t bytes = frame.piece.size();
  const bool is_last = frame.offset + bytes == frame.total;
  return is_known(frame.type) && frame.index != 0 && frame.index <= kIndexMax && frame.term != 0 &&
         frame.term <= kTermMax && frame.total <= journal::kEntryBytesMax &&
         (frame.count != 0) == (frame.type == EntryType::records) && frame.count <= frame.total &&
         frame.offset % kGranuleBytes == 0 && frame.offset + bytes <= frame.total &&
         (is_last || bytes % kGranuleBytes == 0) && (bytes != 0 || frame.total == 0);
}

bool is_sound(const ReferenceFrame& frame) {
  uint64_t term = frame.prev_term, count = 0;
  for (const TermRun& run : frame.runs.list()) {
    if (run.count == 0 || run.term < term || run.term == 0) return false;
    term = run.term, count += run.count;
  }
  for (const uint64_t node : frame.destinations.list())
    if (node == kToAll) return false;
  return count <= kReferenceEntriesMax && term <= frame.term && frame.term <= kTermMax &&
         (frame.prev_index == 0) == (frame.prev_term == 0) && frame.prev_index <= kIndexMax;
}

bool is_sound(const Hole& hole) {
  const bool is_piece = hole.granules != 0;
  return hole.index != 0 && hole.entries != 0 && hole.entries <= kHoleEntriesMax &&
         hole.index <= kIndexMax && (is_piece ? hole.entries == 1 : hole.first_granule == 0) &&
         hole.first_granule + hole.granules <= kGranulesMax;
}

bool is_sound(const NakFrame& frame) {
  return frame.holes.count != 0 &&
         std::ranges::all_of(frame.holes.list(), [](const Hole& hole) { return is_sound(hole); });
}
bool is_sound(const HelloFrame& frame) {
  return frame.challenge != 0 && frame.settings.size() <= kSettingsBytesMax;
}
bool is_sound(const WelcomeFrame& frame) { return frame.answer != 0; }
bool is_sound(const Offer& frame) {
  return frame.base_index != 0 && frame.base_index <= kIndexMax && frame.base_term != 0 &&
         frame.base_term <= frame.term && frame.term <= kTermMax;
}
bool is_sound(const Digest& frame) {
  return frame.entries_before <= frame.index && frame.index <= kIndexMax &&
         frame.first_unit % kDigestBlockUnits == 0 && frame.first_unit <= kIndexMax;
}
bool is_sound(const DigestAnswer& frame) {
  return frame.differing < kDigestBlocksMax || frame.differing >= DigestAnswer::kUnfit;
}
bool is_sound(const IntroductionFrame& frame) {
  return !frame.address.empty() && frame.address.size() <= kIntroducedBytesMax;
}
bool is_sound(const CallData& frame) { return frame.link != 0 && frame.offset <= kIndexMax; }
bool is_sound(const LeaseClock& frame) { return frame.clock_ns >= 0; }
bool is_sound(const auto& /*any other frame*/) { return true; }

template <size_t kIndex>
std::optional<Frame> decode(Reader in) {
  Frame frame(std::in_place_index<kIndex>);
  auto& one = std::get<kIndex>(frame);
  in(one);
  if constexpr (requires { one.version; })
    if (mutated(Mutant::transport_drops_version)) one.version = 0;
  return in.is_at_end() && is_sound(one) ? std::optional(std::move(frame)) : std::nullopt;
}

using Decode = std::optional<Frame> (*)(Reader);
template <size_t... kIndex>
constexpr std::array<Decode, sizeof...(kIndex)> decoders(std::index_sequence<kIndex...>) {
  return {&decode<kIndex>...};
}
constexpr auto kDecoders = decoders(std::make_index_sequence<std::variant_size_v<Frame>>());

}  // namespace

uint64_t ReferenceFrame::last_index() const {
  uint64_t last = prev_index;
  for (const TermRun& run : runs.list()) last += run.count;
  return last;
}

void encode(const DatagramHeader& header, std::span<std::byte, kHeaderBytes> into) {
  Writer out(into.data());
  out(kDatagramMagic, header);
  CASBOOK_ASSERT(out.bytes() == into.size());
}

std::optional<DatagramHeader> decode_header(std::span<const std::byte> datagram) {
  if (datagram.size() < kHeaderBytes + kSealBytes || datagram.size() > kDatagramBytesMax)
    return std::nullopt;
  uint32_t magic = 0;
  DatagramHeader header;
  Reader{datagram}(magic, header);
  const bool is_readable =
      (header.cipher == Cipher::aes_256_gcm || header.cipher == Cipher::chacha20_poly1305) &&
      header.sender != 0 && header.boot != 0 && header.seq != 0;
  const bool is_ours = magic == kDatagramMagic && (is_readable || header.version != kWireVersion);
  return is_ours ? std::optional(header) : std::nullopt;
}

uint32_t encoded_bytes(const Frame& frame) {
  Writer body(nullptr);
  std::visit(body, frame);
  return kFrameHeadBytes + body.bytes();
}

uint32_t encode(const Frame& frame, std::byte* into) {
  Writer body(into + kFrameHeadBytes);
  std::visit(body, frame);
  CASBOOK_ASSERT(body.bytes() <= UINT16_MAX);
  Writer{into}(kind_of(frame), static_cast<uint16_t>(body.bytes()));
  return kFrameHeadBytes + body.bytes();
}

std::optional<Frame> FrameReader::next() {
  if (left_.empty() || is_malformed_) return std::nullopt;
  Reader head(left_);
  uint8_t kind = 0;
  uint16_t bytes = 0;
  head(kind, bytes);
  is_malformed_ = !head.is_good() || kind == 0 || kind > kDecoders.size() ||
                  left_.size() < kFrameHeadBytes + size_t{bytes};
  if (is_malformed_) return std::nullopt;
  const Reader body(left_.subspan(kFrameHeadBytes, bytes));
  left_ = left_.subspan(kFrameHeadBytes + size_t{bytes});
  auto frame = kDecoders[kind - 1](body);
  is_malformed_ = !frame;
  return frame;
}

}  // namespace casbook::transport
