// The executor of the reads of the program `casbook`, for that program and for the gateway.
//
// Each call checks its request and applies the sender's rights. Its answer shows the file as it is,
// as in execute/reads.h. A call may block unless its effort is Effort::cell.
#pragma once

#include "service/execute/reads.h"
#include "service/history/payment_finder.h"
#include "service/requests/command_requests.h"
#include "support/words.h"

namespace casbook::service {

// The history of a book, which stays open from one page to the next. One thread.
struct KeptHistory {
  std::string book;
  std::string directory;
  std::optional<history::BookHistory> opened{};
  std::optional<PaymentFinder> finder{};
};

struct Inquiry : Reading {
  KeptHistory& history;

  bool is_by_name() const { return &rights == &Rights::all(); }
  bool reads_all() const { return rights.has_everywhere(Right::read); }
  // Returns a limit that only a gateway needs, because other requests wait for its threads.
  size_t limit(size_t at_gateway) const { return is_by_name() ? SIZE_MAX : at_gateway; }
};

// Returns the account if the sender may read it.
Result<AccountInfo> find_readable_account(const Inquiry& in, const std::string& id);
bool is_listed(const AccountInfo& account, const AccountFilter& filter, const Rights& rights);
AccountDetails detail_account(const AccountInfo& account, const Balance& balance,
                              const Rights& rights);
// Refuses a time so far from the present that arithmetic on it could overflow.
Result<void> check_time(std::optional<int64_t> time_ms);
Result<api::PaymentSelector> make_selector(const InspectPayment& request);

// account_queries.cc
Result<AccountDetails> execute(const ReadBalance& request, const Inquiry& in);
Result<ListAccounts::Answer> execute(const ListAccounts& request, const Inquiry& in);
Result<HoldDetails> execute(const InspectHold& request, const Inquiry& in);
Result<ListOpenHolds::Answer> execute(const ListOpenHolds& request, const Inquiry& in);
Result<LeasePage> execute(const ListLeases& request, const Inquiry& in);
Result<Settings> execute(const InspectSettings& request, const Inquiry& in);

// payment_queries.cc. A gap in the history is past_missing.
Result<SumTurnover::Answer> execute(const SumTurnover& request, const Inquiry& in);
Result<MovementPage> execute(const ReadMovements& request, const Inquiry& in);
Result<HistoryPage> execute(const ReadHistory& request, const Inquiry& in);
Result<SearchPayments::Answer> execute(const SearchPayments& request, const Inquiry& in);
Result<InspectedPayment> execute(const InspectPayment& request, const Inquiry& in);

// file_queries.cc
Result<FindAnswers::Answer> execute(const FindAnswers& request, const Inquiry& in);
Result<IdPage> execute(const ScanIds& request, const Inquiry& in);
Result<TaggedPage> execute(const ReadTagged& request, const Inquiry& in);
Result<FileTags> execute(const ListFileTags& request, const Inquiry& in);
Result<ReadFileBlocks::Answer> execute(const ReadFileBlocks& request, const Inquiry& in);

}  // namespace casbook::service
