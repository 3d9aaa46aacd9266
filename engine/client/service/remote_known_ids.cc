// KnownIds through a gateway, which scans its table and sends only the IDs that are wanted.
#include <map>

#include "base/assert.h"
#include "book/accounts/payment_record.h"
#include "client/service/remote_service.h"

namespace casbook::client {

namespace {

service::KnownId read_known_id(const ReplyPart& reply) {
  return {.id = reply["id"].id<PaymentId>(),
          .content = reply["content"].number(),
          .position = reply["position"].position(),
          .time_ms = reply["time_ms"].time_ms(),
          .is_executed = reply["executed"].flag(),
          .is_in_window = reply["in_window"].flag()};
}

class RemoteKnownIds final : public service::KnownIds {
 public:
  explicit RemoteKnownIds(RemoteService& book) : book_(book) {}

  void prefetch(std::span<const PaymentId> ids) override {
    const auto answers = book_.find_answers(ids);
    if (!answers) failure_ = answers.error();
    for (size_t i = 0; answers && i < ids.size(); ++i) {
      std::optional<service::KnownId>& known = looked_up_[ids[i].value.canonical().text()];
      if (const auto& answer = (*answers)[i])
        known = {ids[i],          answer->content,  answer->position,
                 answer->time_ms, answer->executed, answer->is_in_window};
    }
  }

  Result<Position> find_position(const PaymentId& id) override {
    const std::string key = id.value.canonical().text();
    if (!looked_up_.contains(key)) prefetch({&id, 1});
    if (!failure_) return failure_.error();
    const std::optional<service::KnownId>& known = looked_up_.at(key);
    return known ? known->position : Position{};
  }

  std::vector<uint64_t> hash_contents(const Payment& payment) override {
    book::PaymentContent content;
    content.take(book_.with_book_handles(payment));
    return {content.hash()};
  }

  Result<Position> scan(const service::WantedIds& wanted,
                        const std::function<void(const service::KnownId&)>& visit) override {
    // The low half of a hash is enough to make the reply short.
    std::vector<std::string> contents;
    for (const uint64_t content : wanted.contents)
      contents.push_back(std::to_string(static_cast<uint32_t>(content)));
    found_.clear();
    Result<Position> oldest = Position{};
    for (const std::string& list : book_.join_lists(wanted.message_ids))
      if (oldest) oldest = scan_pages(list, "");
    for (const std::string& list : book_.join_lists(contents))
      if (oldest) oldest = scan_pages("", list);
    if (!oldest) return oldest;
    for (const auto& [key, known] : looked_up_)
      if (known) found_.try_emplace({known->position, key}, *known);
    for (const auto& [key, known] : found_) visit(known);
    return oldest;
  }

  Result<service::SkippedGap> read_payments(Position from, const std::unordered_set<uint64_t>& tags,
                                            const PaymentVisitor& visit) override {
    std::vector<std::string> words;
    words.reserve(tags.size());
    for (const uint64_t tag : tags) words.push_back(std::to_string(tag));
    service::SkippedGap gap;
    for (const std::string& list : book_.join_lists(words))
      if (auto read = read_tagged_pages(list, from, gap, visit); !read) return read.error();
    return gap;
  }

 private:
  Result<Position> scan_pages(const std::string& message_ids, const std::string& contents) {
    Position cursor;
    Position oldest;
    do {
      const auto reply = book_.client().call(
          {.words = {"CASBOOK.IDS", message_ids, contents, "CURSOR", std::to_string(cursor.value)},
           .is_search = true});
      const auto next = read_reply(reply, [&](ReplyPart page) {
        oldest = page["oldest"].position();
        for (const ReplyPart& part : page["ids"].items()) {
          const service::KnownId known = read_known_id(part);
          found_.try_emplace({known.position, known.id.value.canonical().text()}, known);
        }
        return read_next_position(page, cursor);
      });
      if (!next) return next.error();
      cursor = *next;
    } while (cursor != Position{});
    return oldest;
  }

  Result<void> read_tagged_pages(const std::string& tags, Position cursor, service::SkippedGap& gap,
                                 const PaymentVisitor& visit) {
    do {
      std::vector<PaymentInfo> payments;
      const auto reply = book_.client().call(
          {.words = {"CASBOOK.TAGGED", tags, "CURSOR", std::to_string(cursor.value)},
           .is_search = true});
      const auto next = read_reply(reply, [&](ReplyPart page) {
        for (const ReplyPart& part : page["payments"].items())
          payments.push_back(book_.directory().read_payment_details(part));
        // A gateway of release 0.3 does not report gaps.
        if (page.has("gap_lsn") && page["gap_lsn"].number() > gap.last_lsn)
          gap = {page["gap_lsn"].number(), page["gap_in_archive"].flag()};
        return read_next_position(page, cursor);
      });
      if (!next) return next.error();
      std::vector<PaymentId> ids;
      for (const PaymentInfo& payment : payments) {
        visit(payment);
        if (!looked_up_.contains(payment.id.value.canonical().text())) ids.push_back(payment.id);
      }
      prefetch(ids);
      cursor = *next;
    } while (cursor != Position{});
    return {};
  }

  RemoteService& book_;
  Result<void> failure_;                                                        // of a prefetch
  std::unordered_map<std::string, std::optional<service::KnownId>> looked_up_;  // by canonical ID
  std::map<std::pair<Position, std::string>, service::KnownId> found_;
};

}  // namespace

std::unique_ptr<service::KnownIds> RemoteService::open_known_ids() {
  CASBOOK_ASSERT(reads_all_ && !is_sharded_);
  return std::make_unique<RemoteKnownIds>(*this);
}

}  // namespace casbook::client
