#include "files/formats/pain.h"

#include <algorithm>
#include <set>
#include <unordered_map>

#include <expat.h>

#include "base/error.h"
#include "base/hash.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"
#include "files/formats/foreign_formats.h"
#include "files/formats/pain_elements.h"
#include "files/formats/remittance.h"
#include "support/amount_text.h"

namespace casbook::files {

namespace {

constexpr uint64_t kXmlBytesMax = uint64_t{4} << 30;
constexpr uint64_t kXmlTagBytesMax = 1 << 20;
constexpr uint64_t kXmlBytesWithoutTransferMax = 16 << 20;
constexpr size_t kXmlPathBytesMax = 512;  // bounds the depth
constexpr size_t kXmlTextBytesMax = 64 << 10;
constexpr size_t kPainNameBytesMax = 140;  // ISO 20022 allows 35 characters, of up to four bytes
constexpr uint32_t kPainScale = 5;         // the most decimals that an amount of ISO 20022 has

// The account of a payer or payee, and its bank.
struct PainParty {
  std::string account, currency, scheme, member_id, bic, other_id, branch;
  std::string type, clearing_system, bank_name;

  const std::string& bank() const {
    if (!member_id.empty()) return member_id;
    return bic.empty() ? other_id : bic;
  }
  // A scheme such as Bankgiro has its own numbers, like a branch. BBAN means an ordinary number.
  std::string qualifier() const {
    if (scheme.empty() || scheme == "BBAN") return branch;
    return branch.empty() ? scheme : branch + "/" + scheme;
  }
};

// The declared and the actual contents of a message or batch.
struct PainPart {
  std::string id, said_count, said_sum, date;
  PainParty debtor;
  uint64_t count = 0;
  Sum sum = 0;
};

struct PainTransfer {
  uint64_t line = 0;
  std::string instruction_id, end_to_end_id, amount, currency;
  std::string transfer_currency;  // of an EqvtAmt
  Remittance remittance;
  PainParty creditor;
};

// A sum may have 18 digits, and an amount of that scale only 13 before its point.
std::optional<Sum> parse_pain_sum(const std::string& text) {
  const size_t point = std::min(text.find('.'), text.size());
  std::string decimals = text.substr(std::min(point + 1, text.size()));
  decimals.resize(kPainScale, '0');
  const auto whole = parse_signed_amount("0" + text.substr(0, point), 0);
  const auto part = parse_signed_amount(decimals, 0);
  if (!whole || !part) return {};
  return Sum{*whole} * 100'000 + *part;
}

class PainReader {
 public:
  PainReader(InputFile& input, const FileOptions& options, FileForm& form, const RowSink& sink)
      : input_(input),
        options_(options),
        form_(form),
        sink_(sink),
        foreign_(explain_foreign_xml(input.text())),
        parser_(XML_ParserCreate("UTF-8"), XML_ParserFree) {
    XML_SetUserData(parser_.get(), this);
    XML_SetElementHandler(
        parser_.get(),
        [](void* self, const char* name, const char** attributes) {
          of(self).begin(name, attributes);
        },
        [](void* self, const char*) { of(self).end(); });
    XML_SetCharacterDataHandler(parser_.get(), [](void* self, const char* text, int bytes) {
      if (of(self).text_.append(text, bytes).size() > kXmlTextBytesMax)
        of(self).fail("expected at most 64 KiB of text in an element");
    });
    XML_SetStartDoctypeDeclHandler(
        parser_.get(), [](void* self, const char*, const char*, const char*, int) {
          of(self).fail("a DOCTYPE is not allowed in pain.001, because it can declare entities");
        });
  }

  Result<void> read() {
    for (uint64_t bytes = 0;;) {
      const std::string_view text = input_.text();
      bytes += text.size(), bytes_since_tag_ += text.size();
      bytes_since_transfer_ += text.size();
      if (XML_Parse(parser_.get(), text.data(), static_cast<int>(text.size()),
                    input_.is_at_end()) != XML_STATUS_OK)
        fail(std::string("the XML is truncated or malformed: ") +
             XML_ErrorString(XML_GetErrorCode(parser_.get())));
      if (bytes > kXmlBytesMax || bytes_since_tag_ > kXmlTagBytesMax)
        fail("expected at most 4 GiB of XML, and 1 MiB in one tag or comment");
      if (bytes_since_transfer_ > kXmlBytesWithoutTransferMax)
        fail("expected a transfer (CdtTrfTxInf) in every 16 MiB of XML");
      if (!result_ || input_.is_at_end()) break;
      input_.take(text.size());
      if (auto more = input_.read_more(); !more) return more;
    }
    form_.warnings = losses_.list_warnings();
    if (result_ && !has_message_) return base::bad_argument("FILE: " + foreign_);
    if (!result_ || unknown_.empty()) return result_;
    MoreOptions more;
    for (const std::string& path : unknown_) more.emplace_back("ignore-column", path);
    return base::bad_argument(first_unknown_ +
                              " may change a transfer, but is not read. This run paid nothing. If "
                              "no such element matters, ignore them. " +
                              options_.propose(more));
  }

 private:
  static PainReader& of(void* self) { return *static_cast<PainReader*>(self); }

  void stop(const Error& error) {
    if (result_) result_ = error;
    XML_StopParser(parser_.get(), XML_FALSE);
  }
  uint64_t current_line() const {
#if XML_MAJOR_VERSION * 100 + XML_MINOR_VERSION >= 209
    return XML_GetCurrentLineNumber64(parser_.get());
#else
    return XML_GetCurrentLineNumber(parser_.get());
#endif
  }
  void fail(const std::string& why) {
    stop(base::bad_argument("line " + std::to_string(current_line()) + ": " + why +
                            ". This run paid nothing"));
  }

  void begin(std::string_view name, const char** attributes) {
    constexpr uint64_t kEnvelopeElementsMax = 200;
    name.remove_prefix(name.find(':') + 1);
    text_.clear(), bytes_since_tag_ = 0;
    if (path_.empty()) {
      note_version(attributes);
      if (name == "CstmrCdtTrfInitn" || name.starts_with("pain.001"))
        path_ = "/M", message_ = {}, has_message_ = true, envelope_elements_ = 0;
      else if (name == "CdtTrfTxInf" && has_message_)
        fail("expected CdtTrfTxInf in CstmrCdtTrfInitn");
      else if (++envelope_elements_ > kEnvelopeElementsMax)
        stop(base::bad_argument("FILE: " + foreign_));
      return;
    }
    if (path_.append("/").append(name).size() > kXmlPathBytesMax)
      fail("the XML is nested too deeply");
    if (path_ == "/M/PmtInf") batch_ = {};
    if (name == "CdtTrfTxInf") {
      if (path_ != kTransfer) fail("expected CdtTrfTxInf in PmtInf");
      transfer_ = {.line = current_line()};
    }
    for (; *attributes && classify() == PainElement::amount; attributes += 2)
      if (std::string_view(attributes[0]) == "Ccy") store(transfer_.currency, attributes[1]);
  }

  void note_version(const char** attributes) {
    for (; *attributes; attributes += 2) {
      const std::string_view value = attributes[1];
      const size_t start = value.rfind("pain.001.");
      if (std::string_view(attributes[0]).starts_with("xmlns") && start != value.npos)
        form_.message_version = value.substr(start, std::size("pain.001.001.09") - 1);
    }
  }

  PainElement classify() const { return classify_element(std::string_view(path_).substr(2)); }

  void store(std::string& field, std::string_view value) {
    const bool is_of_batch = path_.starts_with("/M/PmtInf/") && !path_.starts_with(kTransfer);
    const bool is_total = &field == &batch_.said_count || &field == &batch_.said_sum;
    if (!field.empty() || (is_of_batch && !is_total && batch_.count > 0))
      return fail(path_.substr(3) + " occurs twice, or after the transfers of its batch");
    if (value.size() > kPainNameBytesMax)
      return fail(path_.substr(3) + ": expected at most 140 bytes");
    field = value;
  }

  void note_unknown() {
    constexpr size_t kUnknownMax = 20;
    const std::string path = path_.substr(3);
    if (std::ranges::contains(options_.ignored_columns, path)) return;
    if (unknown_.empty())
      first_unknown_ = "line " + std::to_string(current_line()) + ": the element " +
                       base::quoted(path) + " with " + base::quoted(text_);
    if (unknown_.size() < kUnknownMax) unknown_.insert(path);
  }

  void store_text() {
    using enum PainElement;
    using Part = Remittance::Part;
    text_.erase(text_.find_last_not_of(" \t\r\n") + 1).erase(0, text_.find_first_not_of(" \t\r\n"));
    if (text_.empty() || path_ == "/M") return;
    PainPart& part = path_.starts_with("/M/GrpHdr") ? message_ : batch_;
    PainParty& party = path_.starts_with(kTransfer) ? transfer_.creditor : batch_.debtor;
    // clang-format off
    switch (classify()) {
      case harmless: return;
      case unknown: return note_unknown();
      case id: return store(part.id, text_);
      case count: return store(part.said_count, text_);
      case sum: return store(part.said_sum, text_);
      case date: return store(part.date, text_);
      case instruction_id: return store(transfer_.instruction_id, text_);
      case end_to_end_id: return store(transfer_.end_to_end_id, text_);
      case amount: return store(transfer_.amount, text_);
      case transfer_currency: return store(transfer_.transfer_currency, text_);
      case text: return transfer_.remittance.add(Part::text, text_);
      case structured_text: return transfer_.remittance.add(Part::structured_text, text_);
      case creditor_reference: return transfer_.remittance.add(Part::creditor_reference, text_);
      case document_number: return transfer_.remittance.add(Part::document_number, text_);
      case account: return store(party.account, text_);
      case account_currency: return store(party.currency, text_);
      case scheme: return store(party.scheme, text_);
      case member_id: return store(party.member_id, text_);
      case bic: return store(party.bic, text_);
      case other_bank_id: return store(party.other_id, text_);
      case branch: return store(party.branch, text_);
      case account_type: return store(party.type, text_);
      case clearing_system: return store(party.clearing_system, text_);
      case bank_name: party.bank_name = text_.substr(0, kPainNameBytesMax); return;
      case approval:
        if (text_ == "AUTH") return;
        return fail("Authstn is " + base::quoted(text_) + ", so the message awaits an approval");
      case method:
        if (text_ == "TRF" || text_ == "TRA") return;
        return fail("PmtMtd: expected a credit transfer (TRF), got " + base::quoted(text_));
    }
    // clang-format on
  }

  void end() {
    if (path_.empty() || !result_) return;
    store_text();
    if (path_ == kTransfer) end_transfer();
    if (path_ == "/M/PmtInf") end_batch();
    if (path_ == "/M") check_totals(message_);
    path_.resize(path_.rfind('/'));
    text_.clear();
  }

  void end_transfer() {
    bytes_since_transfer_ = 0;
    if (message_.id.empty())
      return fail("GrpHdr/MsgId is missing, but the payment IDs are made from it");
    for (PainPart* part : {&message_, &batch_})
      ++part->count, part->sum += parse_pain_sum(transfer_.amount).value_or(0);
    if (batch_.count == 1) form_.batches.push_back({message_.id, batch_.id});
    form_.batches.back().transfers = batch_.count;
    const std::string id = make_transfer_id(form_.batches.back(), batch_.count);
    const std::string own = transfer_.end_to_end_id == "NOTPROVIDED" ? "" : transfer_.end_to_end_id;
    const PainParty& debtor = batch_.debtor;
    const PainParty& creditor = transfer_.creditor;
    CsvRecord row{
        .line = transfer_.line,
        .fields = {id, debtor.account, creditor.account, transfer_.amount, transfer_.currency, "",
                   batch_.date, own.empty() ? id : own, debtor.bank(), creditor.bank(), ""},
        .has_line_end = true};
    if (transfer_.amount.contains(','))
      return fail("InstdAmt: expected a decimal point, not a comma");
    if (auto filled = fill_reference_and_key(own, row); !filled) return stop(filled.error());
    check_currencies();
    expect_one_account(debtor);
    expect_one_account(creditor);
    if (!result_) return;
    uint64_t hash = 0;
    for (size_t i = 1; i < row.fields.size(); ++i)
      if (i != kEndToEndField)
        hash = base::hash_bytes(row.fields[i].data(), row.fields[i].size(), hash);
    row.fields.push_back("k" + std::to_string(hash));  // A spreadsheet would round a plain number.
    row.fields.insert(row.fields.end(), {debtor.qualifier(), creditor.qualifier()});
    row.names = {message_.id, batch_.id, transfer_.instruction_id, transfer_.end_to_end_id};
    if (auto taken = sink_(row); !taken) stop(taken.error());
  }

  Result<void> fill_reference_and_key(const std::string& end_to_end_id, CsvRecord& row) {
    const Remittance& remittance = transfer_.remittance;
    OrderText transfer{.debit_account = batch_.debtor.account,
                       .credit_account = transfer_.creditor.account,
                       .amount = transfer_.amount,
                       .execution_date = batch_.date,
                       .credit_bank = transfer_.creditor.bank()};
    transfer.reference = remittance.older_text();
    auto key = keys_.take(message_.id, end_to_end_id, transfer);
    if (!key) return key.error();
    const std::string& older =
        remittance.older_text().empty() ? end_to_end_id : remittance.older_text();
    row.fields[kReferenceField] = older;
    row.fields.back() = *key;
    // --column may have made this field the payment ID, which must stay what it was.
    if (form_.header.columns[kReferenceField].part != &OrderText::reference) return {};
    const StoredReference reference = remittance.make_reference(end_to_end_id);
    losses_.add(transfer_.line, reference);
    if (reference.text == older) return {};
    row.other_form = {older, *key};
    row.fields[kReferenceField] = reference.text;
    if (!remittance.is_structured()) return {};
    // Transfers that differ only in an invoice number are not identical, and may be reordered.
    transfer.reference = reference.text;
    key = structured_keys_.take(message_.id, end_to_end_id, transfer);
    if (!key) return key.error();
    row.fields.back() = *key;
    return {};
  }

  void check_currencies() {
    const std::string& currency = transfer_.currency;
    const PainParty& debtor = batch_.debtor;
    const std::string& first =
        debtor_currencies_.try_emplace(name_party(debtor), currency).first->second;
    for (const std::string_view other : std::array<std::string_view, 4>{
             transfer_.transfer_currency, debtor.currency, transfer_.creditor.currency, first})
      if (!other.empty() && !currency.empty() && !is_same_code(other, currency))
        return fail("the transfer is in " + base::quoted(currency) +
                    ", but its CcyOfTrf, one of its accounts or another transfer of its debtor is "
                    "in " +
                    base::quoted(other) + ". casbook does not convert currencies");
  }

  static std::string name_party(const PainParty& party) {
    return party.bank() + '\0' + party.qualifier() + '\0' + party.account;
  }

  // These elements are not part of an account's name, so they must not tell two numbers apart.
  void expect_one_account(const PainParty& party) {
    const std::array<std::string_view, 3> traits{
        party.type, party.clearing_system,
        party.bank().empty() ? std::string_view(party.bank_name) : ""};
    for (size_t i = 0; i < traits.size(); ++i) {
      if (traits[i].empty() || party.account.find_first_of("0123456789") != 0) continue;
      const std::string& first =
          traits_.try_emplace(std::to_string(i) + name_party(party), traits[i]).first->second;
      if (first != traits[i])
        return fail("the account " + base::quoted(party.account) + " has both " +
                    base::quoted(first) + " and " + base::quoted(traits[i]) +
                    ", so two accounts would have one name in the book");
    }
  }

  void end_batch() {
    check_totals(batch_);
    const auto is_new = batches_.insert(message_.id + '\0' + batch_.id);
    if (!is_new) return stop(is_new.error());
    if (!*is_new)
      fail("two batches have the PmtInfId " + base::quoted(batch_.id) +
           ", which must be unique because the payment IDs are made from it");
  }

  void check_totals(const PainPart& part) {
    if (!part.said_count.empty() &&
        parse_pain_sum(part.said_count) != parse_pain_sum(std::to_string(part.count)))
      fail("NbOfTxs is " + base::quoted(part.said_count) + ", but there are " +
           std::to_string(part.count) + " transfers");
    if (!part.said_sum.empty() && parse_pain_sum(part.said_sum) != part.sum)
      fail("CtrlSum is " + base::quoted(part.said_sum) + ", but the transfers add up to " +
           format_sum(part.sum, kPainScale));
  }

  static constexpr size_t kReferenceField = 5, kEndToEndField = 7;
  static constexpr std::string_view kTransfer = "/M/PmtInf/CdtTrfTxInf";

  InputFile& input_;
  const FileOptions& options_;
  FileForm& form_;
  const RowSink& sink_;
  const std::string foreign_;
  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser_;
  Result<void> result_;
  std::string path_, text_;  // path: from the message on, which is "M"
  uint64_t bytes_since_tag_ = 0, bytes_since_transfer_ = 0, envelope_elements_ = 0;
  bool has_message_ = false;
  PainPart message_, batch_;
  PainTransfer transfer_;
  SpoolMap batches_;
  TransferKeys keys_, structured_keys_;
  ReferenceLosses losses_;
  std::unordered_map<std::string, std::string> debtor_currencies_;  // by name_party()
  std::unordered_map<std::string, std::string> traits_;
  std::set<std::string> unknown_;  // the paths of such elements
  std::string first_unknown_;
};

}  // namespace

Result<void> read_pain(InputFile& input, const FileOptions& options, FileForm& form,
                       const RowSink& sink) {
  const std::string headings[] = {"payment_id",
                                  "debit_account",
                                  "credit_account",
                                  "amount",
                                  "ledger",
                                  "reference",
                                  "execution_date",
                                  "end_to_end_id",
                                  "debit_bank",
                                  "credit_bank",
                                  std::string(kTransferKeyColumn),
                                  std::string(kOrderKeyColumn),
                                  "debit_branch",
                                  "credit_branch"};
  auto header = parse_header(headings, options.columns);
  if (!header) return header.error();
  // A payment has room for a time or for a key.
  if (header->has(&OrderText::time) && header->has_transfer_keys())
    header->columns[header->find(&OrderText::user_data)] = {
        std::string(kTransferKeyColumn).append(kNotRead)};
  form.header = std::move(*header);
  form.separator = 0;
  return PainReader(input, options, form, sink).read();
}

}  // namespace casbook::files
