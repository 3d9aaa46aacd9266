// The client's form without threads, for the program `casbook`. That program forks, reports an
// outage at once, and reads a book of this host without attaching to it and without a daemon.
//
// By name it executes a request in place, and by URL it sends the flat bytes. Calls block. One
// thread.
#pragma once

#include "api/book_impl.h"
#include "client/direct/gateway_client.h"
#include "service/levels.h"
#include "service/queries/queries.h"

namespace casbook::client {

enum class Access { read, write };

// Returns whether an answer from the network keeps what its readers rely on.
template <class T>
bool is_sound_answer(const T& value) {
  using service::flat::kIs;
  bool is_sound = true;
  [[maybe_unused]] const auto check = [&](const auto& part) {
    is_sound = is_sound && is_sound_answer(part);
  };
  if constexpr (requires { value.scale; }) is_sound = value.scale <= kScaleMax;
  if constexpr (std::is_same_v<T, service::PaymentDetails>)
    is_sound = value.postings.size() == value.view.postings.size() &&
               value.postings.size() <= kPaymentPostingsMax;
  if constexpr (std::is_same_v<T, book::FileBlock>)
    is_sound = value.bytes.size() == book::kFileBlockBytes;
  if constexpr (kIs<T, std::optional>) {
    if (value) check(*value);
  } else if constexpr (kIs<T, std::vector>) {
    std::ranges::for_each(value, check);
  } else if constexpr (requires { sizeof(service::Fields<T>); }) {
    service::Fields<T>::visit(value, [&](const char*, const auto& member) { check(member); });
  }
  return is_sound;
}

class DirectClient {
 public:
  DirectClient(Access access, const service::LevelOptions& level)
      : access_(access), level_(level) {}
  DirectClient(const DirectClient&) = delete;

  // One of these two comes first. Fails as Book::observe() does, or as open_writer() for
  // Access::write. Also level_unavailable.
  Result<void> open_by_name(const std::string& name, const std::string& directory);
  // Logs in. Errors: bad_argument for the URL; any from GatewayClient.
  Result<void> open_by_url(const std::string& url, std::optional<uint64_t> expected_book = {});

  // Returns null for a book behind a gateway.
  const Book* local() const { return book_ ? &*book_ : nullptr; }
  bool is_sharded() const;
  bool reads_all() const { return book_ || facts_.reads_all; }
  Level best_level() const { return book_ ? book_->best_level() : facts_.best_level; }
  // Returns the number that the book has on all its hosts and gateways.
  uint64_t book_number() const;
  // Returns the first failure to get an answer, for callers that take any error of a lookup for
  // "no".
  Result<void> check_answered() const;
  // Returns how many items of that size a list in a request may have.
  size_t count_in_request(size_t item_bytes) const;

  // With Access::read, the answer has reached the level, and in a cluster it is linearizable,
  // unless that level is `memory` or is deferred.
  template <class Request>
  Result<typename Request::Answer> ask(const Request& request) {
    auto answer = peek(request);
    const auto reached = book_ && waits_for_reads() ? await_reads() : Result<void>();
    return reached ? std::move(answer) : reached.error();
  }
  // The same, but a caller that reports the answer must call await_reads() afterwards.
  template <class Request>
  Result<typename Request::Answer> peek(const Request& request) {
    if (!book_) return read<Request>(gateway_->send(write(request)));
    const auto core = BookAccess::core_of(*book_);
    auto answer = service::execute(request, service::Inquiry{{*book_, *core}, history_});
    return answer ? std::move(answer) : doubt_absence(answer.error());
  }
  // Asks only the group that is believed to have the slot, and gives up if that is down.
  template <class Request>
  Result<typename Request::Answer> try_group_of(uint32_t slot, const Request& request) {
    GatewayRequest sent = write(request);
    sent.slot = slot;
    sent.is_optional = true;
    return read<Request>(gateway_->send(sent));
  }
  // Sends the request to all groups at once. If `is_optional`, it leaves out those that are down.
  template <class Request>
  std::vector<Result<typename Request::Answer>> ask_groups(const Request& request,
                                                           bool is_optional) {
    std::vector<Result<typename Request::Answer>> answers;
    if (book_) answers.push_back(peek(request));
    if (book_) return answers;
    for (const auto& reply : send_to_groups(write(request), is_optional))
      answers.push_back(read<Request>(reply));
    return answers;
  }
  // Passes each page to `take`, which returns whether to continue. By name, only the history has
  // further pages, and that is durable.
  template <class Request>
  Result<void> read_pages(Request request, const auto& take) {
    for (auto page = ask(request);; page = peek(request)) {
      if (!page) return page.error();
      if (!take(*page) || !page->next) return {};
      request.cursor = page->next;
    }
  }
  // Does that for each item of those pages.
  Result<void> read_items(const auto& request, const auto& take) {
    return read_pages(request,
                      [&](auto& page) { return std::ranges::all_of(page.items, std::cref(take)); });
  }

  // Waits until all that was read so far has reached the level.
  Result<void> await_reads();
  // Returns what a gateway tells at that level. Precondition: the book is not local.
  Result<BookFacts> describe_book(service::AskedLevel level);
  // Returns whether the gateways have begun to serve another book, as after a restore.
  bool has_been_replaced();

 protected:
  bool waits_for_reads() const {
    return access_ == Access::read && !level_.is_memory && !level_.is_deferred;
  }
  Error doubt_absence(const Error& error) const;
  std::vector<Result<std::string>> send_to_groups(GatewayRequest request, bool is_optional);
  void note_failure(const Error& error) {
    if (failure_) failure_ = error;
  }

  const Access access_;
  const service::LevelOptions level_;
  // These are for a book on this host.
  std::optional<Book> book_;
  std::optional<Session> session_;
  service::KeptHistory history_;
  // These are for a book behind a gateway.
  std::optional<GatewayClient> gateway_;
  BookFacts facts_;

 private:
  template <class Request>
  static GatewayRequest write(const Request& request) {
    GatewayRequest sent{
        .bytes = service::flat::encode(service::Family::command, service::CommandRequest(request)),
        .is_search = request.effort() == service::Effort::search};
    if constexpr (requires { request.route(); })
      sent.slot = service::slot_of_payer(request.route());
    return sent;
  }
  template <class Request>
  Result<typename Request::Answer> read(const Result<std::string>& reply) {
    auto answer = read_answer<typename Request::Answer>(reply);
    if (answer && !is_sound_answer(*answer)) answer = malformed_reply();
    if (!answer && answer.error().code == Code::io_error) note_failure(answer.error());
    return answer;
  }

  std::shared_ptr<api::Core> first_file_;  // of the reads, which a recovery may replace
  Result<void> failure_;
};

}  // namespace casbook::client
