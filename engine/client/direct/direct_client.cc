#include "client/direct/direct_client.h"

#include "api/forward/book_reads.h"
#include "log/log_reader.h"
#include "service/asked_to_write.h"
#include "service/requests/book_number.h"

namespace casbook::client {
namespace {

Error explain_unconfirmed_read(const Error& cause) {
  const std::string detail =
      "cannot confirm that the result is current and durable: " +
      (cause.code == Code::outcome_unknown && !cause.detail.empty() ? cause.detail
                                                                    : base::cause_of(cause)) +
      ". To read this host's copy as it is, pass --memory";
  return base::error_of(cause.code < Code::book_missing ? Code::level_unavailable : cause.code,
                        detail);
}

}  // namespace

Result<void> DirectClient::open_by_name(const std::string& name, const std::string& directory) {
  CASBOOK_ASSERT(!book_ && !gateway_);
  history_.book = name;
  history_.directory = directory;
  if (access_ == Access::write) {
    auto writer = service::open_writer(name, directory, level_.timeout);
    if (!writer) return writer.error();
    book_ = std::move(writer->book);
    session_ = std::move(writer->session);
    // A forwarded call waits for this host's daemon to restart.
    if (level_.is_deferred || BookAccess::core_of(*book_)->store.is_replicated()) return {};
    return service::check_level(name, directory, level_.level_in(*book_));
  }
  auto observed = Book::observe(name, directory);
  if (!observed) return observed.error();
  book_ = std::move(*observed);
  if (!waits_for_reads()) return {};
  // Afterwards the book and its history have all that any host had acknowledged.
  if (BookAccess::core_of(*book_)->store.is_replicated()) {
    auto attached = Book::attach(name, directory);
    const auto position = attached ? attached->confirm_read(level_.timeout) : attached.error();
    if (!position) return explain_unconfirmed_read(position.error());
    book_ = std::move(*attached);
  }
  first_file_ = BookAccess::core_of(*book_);
  return await_reads();
}

Result<void> DirectClient::open_by_url(const std::string& url,
                                       std::optional<uint64_t> expected_book) {
  CASBOOK_ASSERT(!book_ && !gateway_);
  auto parsed = parse_gateway_url(url);
  if (!parsed) return parsed.error();
  gateway_.emplace(std::move(*parsed), level_.timeout, access_ == Access::write, expected_book,
                   waits_for_reads() ? level_.named() : Level::memory);
  if (auto opened = gateway_->open(); !opened) return opened;
  facts_ = *gateway_->router().facts();
  // A search has a long timeout of its own, and would spend it waiting for the level.
  return waits_for_reads() && !is_sharded() ? await_reads() : Result<void>();
}

bool DirectClient::is_sharded() const {
  if (!book_) return facts_.is_sharded;
  return book::SlotTable(BookAccess::core_of(*book_)->store).own_group() != 0;
}

uint64_t DirectClient::book_number() const {
  return book_ ? service::number_of_book(*BookAccess::core_of(*book_)) : facts_.book;
}

Result<void> DirectClient::check_answered() const {
  return gateway_ && !gateway_->failure() ? gateway_->failure() : failure_;
}

size_t DirectClient::count_in_request(size_t item_bytes) const {
  if (book_) return UINT32_MAX;
  return std::clamp<size_t>(facts_.request_bytes_max / 2 / item_bytes, 1, service::kListItemsMax);
}

Result<void> DirectClient::await_reads() {
  if (!book_) {
    const auto facts = describe_book(service::ask_for(level_.named()));
    return facts ? Result<void>() : facts.error();
  }
  const auto await = [this](Position position) {
    return service::await_level(*book_, history_.book, history_.directory, position, level_);
  };
  auto reached = await(book_->position());
  if (reached && first_file_ && first_file_ != BookAccess::core_of(*book_))
    reached = await(log::last_position(first_file_->store));
  return reached ? reached : explain_unconfirmed_read(reached.error());
}

Result<BookFacts> DirectClient::describe_book(service::AskedLevel level) {
  CASBOOK_ASSERT(gateway_.has_value());
  return read_answer<BookFacts>(gateway_->send(
      {.bytes = service::encode_link_request(service::DescribeBook{}), .level = level}));
}

bool DirectClient::has_been_replaced() {
  const auto facts = describe_book(service::AskedLevel::memory);
  return facts ? facts->book != gateway_->router().book() : gateway_->router().has_met_other_book();
}

// A writer has caught up with the leader when it opened the book.
Error DirectClient::doubt_absence(const Error& error) const {
  return session_ || waits_for_reads() ? error : api::doubt_absence(*book_, error);
}

std::vector<Result<std::string>> DirectClient::send_to_groups(GatewayRequest request,
                                                              bool is_optional) {
  CASBOOK_ASSERT(!request.slot && !request.is_change);
  request.is_optional = is_optional;
  std::vector<GatewayRequest> requests(gateway_->router().group_count(), request);
  for (size_t i = 0; i < requests.size(); ++i) requests[i].group = i;
  auto replies = gateway_->send_all(requests);
  std::erase_if(replies, [&](const Result<std::string>& reply) {
    return is_optional && !reply && reply.error().code == Code::group_unavailable;
  });
  return replies;
}

}  // namespace casbook::client
