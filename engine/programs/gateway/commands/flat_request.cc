#include "gateway/commands/flat_request.h"

#include "support/words.h"

namespace casbook::gateway {

bool FlatRequest::read(std::string_view frame) { return service::read_frame(frame, head, body); }

// The CRLF after the frames is then an empty request, which has no reply.
std::optional<size_t> find_frames(const RequestReader& reader, std::string_view input) {
  const Words words = reader.words();
  const bool is_batch =
      words.size() == 3 && input.starts_with('*') && is_keyword(words[0], "casbook.batch");
  return is_batch ? std::optional<size_t>(words[2].data() - input.data()) : std::nullopt;
}

std::optional<std::string> check_batch(Words batch, FlatRequest& scratch) {
  if (parse_integer<uint32_t>(batch[1]) != service::kProtocolNumber)
    return "NOPROTO " + other_protocol().detail;
  size_t index = 0;
  for (std::string_view frames = batch[2]; !frames.empty(); ++index)
    if (const auto frame = service::take_frame(frames); !frame || !scratch.read(*frame))
      return "ERR Protocol error: request " + std::to_string(index) +
             " of the batch is malformed, so none of them was run";
  return std::nullopt;
}

Error other_protocol() {
  return base::error_for(base::Reason::other_protocol, "this program",
                         service::kProtocolUpgradeStep);
}

}  // namespace casbook::gateway
