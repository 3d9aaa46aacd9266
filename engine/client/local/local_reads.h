// The reads of a book on this host. They show the file as it is, and do not wait for a level.
#pragma once

#include "client/local/file_view.h"

namespace casbook::client {

struct LocalReader {
  const AttachedFile& file;
  FileView& view;
  std::chrono::milliseconds search_time;  // as in FileView

  Result<AccountView> read(const ReadAccount& request);
  Result<HoldView> read(const ReadHold& request);
  Result<SettingsView> read(const ReadSettings& request);
  Result<HoldList> read(const ListHolds& request);
  Result<PaymentView> read(const FindPayment& request);
  Result<PaymentPage> read(const ReadStatement& request);
  // Errors also: backpressure if it needs the history, and has no time for that.
  Result<PaymentPage> follow(const FollowPayments& request, const std::string& cursor);
};

}  // namespace casbook::client
