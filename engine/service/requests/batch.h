// How requests and answers travel between a client and a gateway (client/PROTOCOL.md).
//
//   command   CASBOOK.BATCH protocol frames
//   frame     '!', and the text of: RequestHead, Family, the variant of that family
//   reply     a bulk string with any number of: the tag of a request, and the text of its outcome
//   outcome   0 and a Failure, or 1, a position and the request's Answer
#pragma once

#include "service/requests/flat.h"
#include "service/requests/table.h"

namespace casbook::service {

// A gateway serves only the clients that have its number. Raise it when a row of a table changes,
// or the meaning of a field.
constexpr uint32_t kProtocolNumber = 2;

// Ends each refusal of another number.
constexpr const char* kProtocolUpgradeStep =
    "Upgrade the gateways first, and then rebuild the program or upgrade the command casbook, so "
    "that all are of one release";

constexpr std::string_view kBatchCommand = "CASBOOK.BATCH";
constexpr char kFrameMark = '!';
// No request has more bytes around it when it is alone in a batch.
constexpr size_t kBatchOverheadBytesMax = 128;

enum class AskedLevel : uint8_t { best, memory, durable };

inline AskedLevel ask_for(std::optional<Level> level) {
  if (!level) return AskedLevel::best;
  return level == Level::memory ? AskedLevel::memory : AskedLevel::durable;
}

struct RequestHead {
  uint64_t tag = 0;
  AskedLevel level = AskedLevel::best;
  std::chrono::milliseconds timeout{};
  Position stamp{};  // Without one, the gateway stamps a transfer and makes its refusal final.
  std::optional<Position> unchanged_since{};  // makes the change of an account safe to repeat
  bool is_detached = false;                   // Its answer may overtake others, or be overtaken.
};

// The variants client::AnyRequest, LinkRequest (link_requests.h) and CommandRequest.
enum class Family : uint8_t { client, link, command };

struct Address {
  std::string host;
  uint16_t port = 0;
};

struct Redirect {
  Address gateway;
  std::optional<uint32_t> slot{};  // Without one, that gateway is the leader of the same group.
};

struct Failure {
  Error error{Code::io_error};
  bool must_retry = false;  // The request has to be sent again, and may have taken effect.
  std::optional<Redirect> redirect{};
};

CASBOOK_VALUES(AskedLevel, durable);
CASBOOK_VALUES(Family, command);
CASBOOK_FIELDS(RequestHead, tag, level, timeout, stamp, unchanged_since, is_detached);
CASBOOK_FIELDS(Address, host, port);
CASBOOK_FIELDS(Redirect, gateway, slot);
CASBOOK_FIELDS(Failure, error, must_retry, redirect);

// `request` has the flat bytes of a family and its variant.
inline void append_frame(std::string& into, const RequestHead& head, std::string_view request) {
  std::array<char, kBatchOverheadBytesMax> head_bytes;
  const std::string_view written(head_bytes.data(), flat::write(head_bytes.data(), head));
  flat::append(into, uint8_t{kFrameMark}, written.size() + request.size());
  into.append(written).append(request);
}

// Removes the first frame from `frames`, and returns it whole. Returns nothing if there is none.
inline std::optional<std::string_view> take_frame(std::string_view& frames) {
  if (!frames.starts_with(kFrameMark)) return std::nullopt;
  flat::Reader reader(frames.substr(1));
  if (std::string_view content; !reader.read(content)) return std::nullopt;
  const std::string_view frame = frames.substr(0, frames.size() - reader.rest().size());
  frames = reader.rest();
  return frame;
}

// Returns whether the frame has exactly a head and a request. The alternatives of `request` are the
// variants of the families.
[[nodiscard]] bool read_frame(std::string_view frame, RequestHead& head, auto& request) {
  std::string_view content;
  return frame.starts_with(kFrameMark) && flat::Reader(frame.substr(1)).read_last(content) &&
         flat::Reader(content).read_last(head, request);
}

}  // namespace casbook::service
