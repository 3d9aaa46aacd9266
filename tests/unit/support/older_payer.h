// A process of release 0.1 on the same book: an id is its text byte for byte, with one entry.
#pragma once

#include <cstring>
#include <memory>
#include <string_view>

#include "arena/attachment.h"
#include "base/clock.h"
#include "book/accounts/payment_record.h"
#include "book/ids/payment_ids.h"
#include "support/small_book.h"

namespace casbook::test_support {

class OlderPayer {
 public:
  explicit OlderPayer(const SmallBook& book)
      : mapping_(must(arena::attach(book.directory.path(), "book", arena::Access::read_write))),
        store_(*mapping_),
        tables_(store_),
        attachment_(must(arena::Attachment::open(
            *mapping_,
            [this](uint32_t session) { commit::Executor(store_).run_session(session); }))),
        writer_(store_, must(attachment_->open_session())),
        ids_(store_, tables_) {}

  // Whether it knows the id; else it is paid now, by an entry without balances.
  bool knows_or_pays(std::string_view text, const Payment& payment) {
    const int64_t now = base::wall_clock_ms();
    const ExternalId id = parsed(text);
    book::PaymentIds::Key key;
    ids_.make_older_key(id, key);
    commit::WriteSet set;
    if (ids_.plan(writer_.executor(), key, now, set).kind == book::IdPlan::Kind::found) return true;
    book::PaymentContent content;
    content.take(payment);
    ids_.insert(set, 0, content.hash(), now);
    set.describe(commit::Kind::payment, now);
    book::note_payment(set, payment, content, 0);
    if (writer_.commit(set).outcome != commit::Outcome::committed)
      throw std::runtime_error("the older payer lost");
    return false;
  }

  // The date before which it evicts.
  void move_horizon(int64_t date_ms) {
    commit::CellImage book;
    commit::peek_cell(store_, tables_.book(), book::kFormerHorizon + 1, book);
    commit::WriteSet set;
    set.describe(commit::Kind::move_horizon, date_ms);
    set.set(tables_.book(), book::kFormerHorizon, book.version, static_cast<uint64_t>(date_ms),
            book.value[book::kFormerHorizon]);
    if (writer_.commit(set).outcome != commit::Outcome::committed)
      throw std::runtime_error("the older payer lost");
  }

 private:
  // Numbers and UUIDs with hyphens were what they are.
  static ExternalId parsed(std::string_view text) {
    std::array<uint64_t, 5> words{};
    std::memcpy(words.data(), text.data(), text.size());
    const ExternalId id =
        ExternalId::of_words(ExternalId::Kind::text, static_cast<uint8_t>(text.size()), words);
    return id.kind() == ExternalId::Kind::none ? text_id(text) : id;
  }

  std::unique_ptr<arena::Mapping> mapping_;
  commit::Store store_;
  book::Tables tables_;
  std::unique_ptr<arena::Attachment> attachment_;
  log::LogWriter writer_;
  book::PaymentIds ids_;
};

}  // namespace casbook::test_support
