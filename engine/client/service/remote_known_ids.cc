// What a gateway knows of payment files: their record, and the IDs that it finds by a scan.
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
          .is_executed = reply["executed"].flag()};
}

Error no_sharded_record() {
  return base::error_for(base::Reason::no_file_record, "a sharded book");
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
        known = {ids[i], answer->content, answer->position, answer->time_ms, answer->executed};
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
    contents.reserve(wanted.contents.size());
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

  Result<service::FileTags> list_files() override {
    const auto reply = book_.client().call({.words = {"CASBOOK.FILETAGS"}, .is_search = true});
    return read_reply(reply, [](ReplyPart pairs) {
      service::FileTags tags;
      for (const ReplyPart& pair : pairs.items(UINT16_MAX))
        tags[pair.at(0).number()] = pair.at(1).number();
      return tags;
    });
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
        gap.last_lsn = std::max(gap.last_lsn, page["gap_lsn"].number());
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

Result<bool> RemoteService::may_lack_ids() {
  for (size_t group = 0; group < client_.router().group_count(); ++group) {
    const auto facts = read_answer<BookFacts>(client_.send(
        {.bytes = service::encode_link_request(service::DescribeBook{}), .group = group}));
    if (!facts) return facts.error();
    if (facts->may_lack_ids) return true;
  }
  return false;
}

std::unique_ptr<service::KnownIds> RemoteService::open_known_ids() {
  CASBOOK_ASSERT(reads_all() && !is_sharded());
  return std::make_unique<RemoteKnownIds>(*this);
}

Result<std::vector<book::FileBlock>> RemoteService::read_file_blocks(book::FileBlockKey first,
                                                                     size_t count_max) {
  if (is_sharded()) return no_sharded_record();
  if (!reads_all())
    return base::error_of(Code::no_permission,
                          "the record of payment files needs the permission read for everything");
  std::vector<book::FileBlock> blocks;
  for (bool has_more = true; has_more && blocks.size() < count_max;) {
    const size_t count = std::min(count_max - blocks.size(), book::kFileBlocksInCallMax);
    const auto reply =
        client_.call({{"CASBOOK.FILEREAD", std::to_string(first.series),
                       std::to_string(first.index + blocks.size()), std::to_string(count)}});
    const auto read = read_reply(reply, [&](ReplyPart pairs) {
      const auto items = pairs.items(count);
      for (const ReplyPart& pair : items) {
        blocks.push_back({pair.at(0).position(), pair.at(1).text()});
        pair.expect(blocks.back().bytes.size() == book::kFileBlockBytes);
      }
      return items.size();
    });
    if (!read) return read.error();
    has_more = *read == count;
  }
  return blocks;
}

Result<void> RemoteService::write_file_blocks(book::FileBlockKey first, std::string_view bytes) {
  if (is_sharded()) return no_sharded_record();
  // Under a quota, the next request waits until this many commits are paid off.
  constexpr size_t kCommitsInRequest = 32;
  const size_t count = std::min(kCommitsInRequest * book::kFileBlocksInCommit,
                                facts_.request_bytes_max / 2 / book::kFileBlockBytes);
  std::vector<TextRequest> requests;
  for (size_t done = 0; done * book::kFileBlockBytes < bytes.size(); done += count)
    requests.push_back({.words = {"CASBOOK.FILEWRITE", std::to_string(first.series),
                                  std::to_string(first.index + done),
                                  std::string(bytes.substr(done * book::kFileBlockBytes,
                                                           count * book::kFileBlockBytes)),
                                  "LEVEL", "best"},
                        .is_change = true});
  for (const auto& reply : client_.call_all(requests))
    if (!reply) return reply.error();
  return {};
}

}  // namespace casbook::client
