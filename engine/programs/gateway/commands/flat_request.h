// The requests of CASBOOK.BATCH (service/requests/batch.h).
//
// A batch is only an envelope. Once all of it has been checked, the connection skips the command's
// first words, and its frames are requests of the pipeline like any others. Each is admitted,
// postponed, redirected and answered by itself.
#pragma once

#include "gateway/protocol/request_reader.h"
#include "service/requests/command_requests.h"
#include "service/requests/link_requests.h"

namespace casbook::gateway {

struct FlatRequest {
  // Returns false if the frame is malformed. It reuses the memory of the last request.
  [[nodiscard]] bool read(std::string_view frame);

  // Returns null unless it is a request of the client, of that kind.
  template <class Kind>
  const Kind* find() const {
    return std::get_if<Kind>(std::get_if<client::AnyRequest>(&body));
  }

  service::RequestHead head;
  // The alternatives are in the order of service::Family.
  std::variant<client::AnyRequest, service::LinkRequest, service::CommandRequest> body;
};

// Returns where the frames begin in `input`, if `reader` has just read a batch from it.
std::optional<size_t> find_frames(const RequestReader& reader, std::string_view input);

// Returns the error line with which a batch is refused, or nothing. `scratch` is overwritten.
std::optional<std::string> check_batch(Words batch, FlatRequest& scratch);
Error other_protocol();

}  // namespace casbook::gateway
