// The reads of a book on this host. They show the file as it is, and do not wait for a level.
#pragma once

#include "client/local/attached_book.h"
#include "service/execute/file_view.h"
#include "service/execute/reads.h"

namespace casbook::client {

struct LocalReader {
  const AttachedFile& file;
  service::FileView& view;
  std::chrono::milliseconds search_time;  // as in FileView

  template <class Read>
  Result<typename Read::Answer> read(const Read& request) {
    return service::execute(request,
                            {file.book, *file.core, service::Rights::all(), {}, search_time});
  }
  Result<PaymentView> read(const FindPayment& request);
  // Errors also: backpressure if it needs the history, and has no time for that.
  Result<PaymentPage> follow(const FollowPayments& request, const std::string& cursor);
};

}  // namespace casbook::client
