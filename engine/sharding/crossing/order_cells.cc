#include "crossing/order_cells.h"

#include <cinttypes>

#include "base/assert.h"
#include "base/error.h"
#include "base/hash.h"

namespace casbook::sharding {

namespace {

constexpr uint32_t kPartWords = 8;
constexpr uint32_t kOrderWordsMax = 27 * kPartWords;
enum OrderWord : uint32_t { kOrderInfo = 0, kOrderPayee = 1, kOrderUserData = 6, kOrderText = 8 };

using OrderWords = std::array<uint64_t, kOrderWordsMax>;

constexpr uint32_t count_words(size_t bytes) { return static_cast<uint32_t>((bytes + 7) / 8); }
constexpr uint32_t kIdWordsMax = 1 + count_words(kPaymentIdBytesMax);
static_assert(kOrderText + count_words(kReferenceBytesMax + kUserNameBytesMax) + 2 +
                  3 * kIdWordsMax + 1 +
                  (8 + count_words(kAccountIdBytesMax)) * kPaymentPostingsMax <=
              kOrderWordsMax);

book::HoldKey key_of_order(const PaymentId& id, uint32_t part) {
  const book::HoldKey hold = book::HoldKey::of_hold(id);
  return {{base::hash_bytes(&hold, sizeof hold, 0),
           (base::hash_bytes(&hold, sizeof hold, 1) << 2) + part},
          book::kOrderState};
}

// Steps through the words of an order. Past their end it stays at a word of its own.
class OrderCursor {
 public:
  OrderCursor(OrderWords& words, uint32_t at) : words_(words), at_(at) {}

  uint32_t at() const { return at_; }
  uint64_t& next() { return at_ < words_.size() ? words_[at_++] : beyond_; }

  void put_id(const ExternalId& id, uint64_t lsn = 0) {
    next() = static_cast<uint64_t>(id.kind()) | uint64_t{id.size()} << 8 | lsn << 16;
    uint64_t text[kIdWordsMax] = {};
    std::ranges::copy(id.words(), text);
    if (id.has_digest()) {
      std::ranges::fill(text, 0);
      id.long_text().copy(reinterpret_cast<char*>(text), sizeof text);
    }
    for (uint32_t i = 0; i < count_words(id.size()); ++i) next() = text[i];
  }

  PaymentId take_id() {
    const uint64_t head = next();
    const auto bytes = std::min<uint8_t>(head >> 8, kPaymentIdBytesMax);
    uint64_t text[kIdWordsMax] = {};
    for (uint32_t i = 0; i < count_words(bytes); ++i) text[i] = next();
    if (bytes <= kIdBytesMax)
      return {ExternalId::of_words(static_cast<ExternalId::Kind>(head), bytes,
                                   {text[0], text[1], text[2], text[3], text[4]})};
    const auto id = PaymentId::parse({reinterpret_cast<const char*>(text), bytes});
    return id ? *id : PaymentId{};
  }

 private:
  OrderWords& words_;
  uint32_t at_;
  uint64_t beyond_ = 0;
};

void put_extension(OrderCursor& cursor, const CrossingOrder& order) {
  const Payment& payment = order.payment;
  cursor.next() = static_cast<uint64_t>(order.kind) | uint64_t{order.keeps_hold} << 8 |
                  payment.posting_count() << 16 | order.remote << 24 |
                  uint64_t{payment.code()} << 32;
  cursor.next() = order.content;
  cursor.put_id(payment.id().value);
  cursor.put_id(order.related.value, order.details.original_lsn);
  for (const Posting& posting : book::postings_of(payment)) {
    cursor.next() = uint64_t{posting.account.index} << 32 | posting.account.ledger << 1 |
                    static_cast<uint64_t>(posting.side);
    cursor.next() = static_cast<uint64_t>(posting.amount);
  }
  if (order.kind != PaymentKind::refund) return;
  for (const RefundShare& share : order.details.shares)
    for (const uint64_t word : {share.key.words[0], share.key.words[1], share.pack_place()})
      cursor.next() = word;
  cursor.next() = order.details.original_attempt;
  for (const RefundShare& share : order.details.shares)
    if (share.is_of_target) cursor.next() = static_cast<uint64_t>(share.limit);
  for (const auto& [posting, account] : order.further_remote) {
    cursor.next() = posting;
    cursor.put_id(account);
  }
}

void take_refund(OrderCursor& cursor, uint32_t end, CrossingOrder& order) {
  order.details.shares.resize(order.payment.posting_count());
  for (RefundShare& share : order.details.shares) {
    share.key = {{cursor.next(), cursor.next()}, 0};
    share.unpack_place(cursor.next());
  }
  if (cursor.at() >= end) return;
  order.details.original_attempt = cursor.next();
  for (RefundShare& share : order.details.shares)
    if (share.is_of_target) share.limit = static_cast<Amount>(cursor.next());
  while (cursor.at() < end) {
    const auto posting = static_cast<uint32_t>(cursor.next());
    order.further_remote.emplace_back(posting, cursor.take_id().value);
  }
}

CrossingOrder take_extension(OrderCursor& cursor, uint32_t end) {
  const uint64_t head = cursor.next();
  const uint64_t content = cursor.next();
  const PaymentId id = cursor.take_id();
  const uint64_t original_lsn = OrderCursor(cursor).next() >> 16;
  CrossingOrder order{.payment = Payment(id),
                      .kind = static_cast<PaymentKind>(head),
                      .related = cursor.take_id(),
                      .keeps_hold = (head >> 8 & 1) != 0,
                      .remote = static_cast<uint32_t>(head >> 24) % kPaymentPostingsMax,
                      .content = content,
                      .details = {.original_lsn = original_lsn}};
  order.payment.code(static_cast<uint32_t>(head >> 32));
  const uint32_t count = std::min<uint32_t>(head >> 16 & 0xff, kPaymentPostingsMax);
  for (uint32_t i = 0; i < count; ++i) {
    const uint64_t word = cursor.next();
    const Account account{static_cast<uint32_t>(word >> 32), static_cast<uint32_t>(word) >> 1};
    order.payment.add({account, static_cast<Side>(word & 1), static_cast<Amount>(cursor.next())});
  }
  if (order.kind == PaymentKind::refund) take_refund(cursor, end, order);
  return order;
}

CrossingOrder order_of_hold(const commit::Store& store, const book::Tables& tables,
                            const book::HoldTable& table, const book::HoldCell& hold) {
  const uint64_t traits =
      commit::peek_word(store, tables.account(hold.account()), book::kTraits).value;
  const auto ledger = static_cast<uint32_t>(traits & book::kLedgerMask);
  CrossingOrder order{.payment = Payment(table.id_of(hold)),
                      .content = hold.image.value[book::kHoldContent]};
  order.payment.debit({hold.account(), ledger}, hold.amount());
  order.payment.credit({Account{}.index, ledger}, hold.amount()).code(hold.code());
  return order;
}

struct OrderSizes {
  explicit OrderSizes(uint64_t info)
      : reference(std::min<size_t>(info >> 16 & 0xff, kReferenceBytesMax)),
        user(std::min<size_t>(info >> 24 & 0xff, kUserNameBytesMax)),
        text_end(kOrderText + count_words(reference + user)),
        end(static_cast<uint32_t>(std::min<uint64_t>(text_end + (info >> 32), kOrderWordsMax))) {}

  size_t reference, user;
  uint32_t text_end, end;
};

}  // namespace

const ExternalId* CrossingOrder::find_remote_account(uint32_t posting) const {
  for (const auto& [index, account] : further_remote)
    if (index == posting) return &account;
  return posting == remote ? &payee.value : nullptr;
}

CrossingOrder::Indexes CrossingOrder::list_debited() const {
  Indexes debited;
  for (uint32_t i = 0; i < payment.posting_count(); ++i)
    if (book::is_first_of_account(payment, i) && debit_of(i) > 0) debited.push_back(i);
  return debited;
}

uint32_t CrossingOrder::find_payer() const {
  const auto postings = book::postings_of(payment);
  for (uint32_t i = 0; i < postings.size(); ++i)
    if (postings[i].account.ledger == postings[remote].account.ledger && debit_of(i) > 0) return i;
  const Indexes debited = list_debited();
  return debited.empty() ? 0 : debited.front();
}

Amount CrossingOrder::debit_of(uint32_t posting) const {
  if (find_remote_account(posting)) return 0;
  return static_cast<Amount>(
      -book::net_of(book::postings_of(payment), payment.postings()[posting].account.index));
}

PaymentId CrossingOrder::id_of_leg(uint32_t posting) const {
  char text[kIdBytesMax];
  std::snprintf(text, sizeof text, "casbook:leg:%016" PRIx64 ":%" PRIu32,
                key_of_order(payment.id(), 0).words[0], posting);
  return *PaymentId::parse(text);
}

Result<void> add_keyed(book::Holds& holds, commit::WriteSet& set, const book::HoldKey& key,
                       const book::HoldCell& home, std::span<const uint64_t> words) {
  CASBOOK_ASSERT(words.size() < book::kHoldKey);  // They lie between the first word and the key.
  const auto cell = holds.take_cell(
      set, key, home, key.kind == book::kOrderState ? book::Room::of_crossings : book::Room::all);
  if (!cell) return cell.error();
  holds.put(set, *cell, book::kHoldInfo, key.kind);
  for (uint32_t i = 0; i < 2; ++i) holds.put(set, *cell, book::kHoldKey + i, key.words[i]);
  for (uint32_t i = 0; i < words.size(); ++i)
    if (words[i] != 0) holds.put(set, *cell, 1 + i, words[i]);
  return {};
}

Result<uint32_t> add_order(book::Holds& holds, commit::WriteSet& set, const PaymentId& hold,
                           const CrossingOrder& order) {
  CASBOOK_ASSERT(order.remote < order.payment.posting_count());
  CASBOOK_ASSERT(order.kind != PaymentKind::refund ||
                 order.details.shares.size() == order.payment.posting_count());
  const Payment& payment = order.payment;
  const ExternalId& payee = order.payee.value;
  OrderWords words{};
  char* const text = reinterpret_cast<char*>(&words[kOrderText]);
  const size_t reference_bytes = payment.reference().copy(text, kReferenceBytesMax);
  const size_t user_bytes = payment.user().copy(text + reference_bytes, kUserNameBytesMax);
  const uint32_t text_end = kOrderText + count_words(reference_bytes + user_bytes);
  OrderCursor cursor(words, text_end);
  if (payee.has_digest()) cursor.put_id(payee);
  if (order.has_extension()) put_extension(cursor, order);
  words[kOrderInfo] = static_cast<uint64_t>(payee.kind()) | payee.size() << 8 |
                      reference_bytes << 16 | user_bytes << 24 |
                      uint64_t{cursor.at() - text_end} << 32;
  std::ranges::copy(payee.words(), &words[kOrderPayee]);
  std::ranges::copy(payment.user_data(), &words[kOrderUserData]);
  const uint32_t parts = (cursor.at() + kPartWords - 1) / kPartWords;
  if (!set.has_room(size_t{parts} * book::kHoldWords, 0))
    return base::bad_argument(
        "the payment is too large to cross groups: use fewer debited accounts, or shorter IDs and "
        "a shorter reference");
  for (uint32_t part = 0; part < parts; ++part) {
    const book::HoldKey key = key_of_order(hold, part);
    book::HoldCell home;
    if (holds.table().find(key, home).index != 0)
      return base::error_of(Code::slot_moving,
                            "another payment with this ID is on its way to another group");
    const auto content = std::span(words).subspan(size_t{part} * kPartWords, kPartWords);
    if (auto added = add_keyed(holds, set, key, home, content); !added) return added.error();
  }
  return parts;
}

std::optional<StoredOrder> read_order(const commit::Store& store, const book::Tables& tables,
                                      const book::HoldTable& table, const book::HoldCell& hold) {
  CASBOOK_ASSERT(hold.is_crossing());
  if (hold.account() >= tables.account_count()) return std::nullopt;
  std::vector<book::HoldCell> cells;
  OrderWords words{};
  for (uint32_t at = 0; at < OrderSizes(words[kOrderInfo]).end; at += kPartWords) {
    cells.push_back(table.find(key_of_order(hold.id(), at / kPartWords)));
    if (cells.back().index == 0) return std::nullopt;
    std::copy_n(cells.back().image.value + 1, kPartWords, &words[at]);
  }
  const uint64_t info = words[kOrderInfo];
  const OrderSizes sizes(info);
  OrderCursor cursor(words, sizes.text_end);
  std::array<uint64_t, 5> short_payee;
  std::copy_n(&words[kOrderPayee], short_payee.size(), short_payee.begin());
  const auto bytes = static_cast<uint8_t>(info >> 8);
  const ExternalId payee =
      bytes > kIdBytesMax
          ? cursor.take_id().value
          : ExternalId::of_words(static_cast<ExternalId::Kind>(info), bytes, short_payee);
  CrossingOrder order = sizes.end > cursor.at() ? take_extension(cursor, sizes.end)
                                                : order_of_hold(store, tables, table, hold);
  if (table.read(hold.index).image.word_version[book::kHoldInfo] !=
      hold.image.word_version[book::kHoldInfo])
    return std::nullopt;
  order.payee = {payee};
  const char* const text = reinterpret_cast<const char*>(&words[kOrderText]);
  order.payment.user_data(words[kOrderUserData], words[kOrderUserData + 1]);
  order.payment.reference({text, sizes.reference}).user({text + sizes.reference, sizes.user});
  return StoredOrder{std::move(order), std::move(cells)};
}

}  // namespace casbook::sharding
