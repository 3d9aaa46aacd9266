#include "files/formats/pain.h"

#include <algorithm>
#include <charconv>
#include <unordered_map>

#include <expat.h>

#include "base/error.h"
#include "base/hash.h"
#include "base/quote.h"
#include "files/formats/currency_signs.h"
#include "files/formats/foreign_formats.h"
#include "files/formats/remittance.h"
#include "support/amount_text.h"

namespace casbook::files {

namespace {

constexpr uint64_t kXmlBytesMax = uint64_t{4} << 30;
constexpr uint64_t kXmlTagBytesMax = 1 << 20;
constexpr uint64_t kXmlBytesWithoutTransferMax = 16 << 20;
constexpr size_t kXmlPathBytesMax = 512;  // bounds the depth
constexpr size_t kXmlTextBytesMax = 64 << 10;
constexpr uint32_t kPainScale = 5;  // the most decimals that an amount of ISO 20022 has

// The bank of a payer or payee.
struct PainAgent {
  std::string member_id, bic, other_id;

  const std::string& code() const {
    if (!member_id.empty()) return member_id;
    return bic.empty() ? other_id : bic;
  }
  // `path` begins below the agent's element.
  std::string* find_field(std::string_view path) {
    if (path == "/FinInstnId/ClrSysMmbId/MmbId" || path == "/FinInstnId/ClrSysMmbId/Id")
      return &member_id;
    if (path == "/FinInstnId/BIC" || path == "/FinInstnId/BICFI") return &bic;
    return path == "/FinInstnId/Othr/Id" ? &other_id : nullptr;
  }
};

// The declared and the actual contents of a message or batch.
struct PainPart {
  std::string id, said_count, said_sum, debtor, date;
  PainAgent agent;
  uint64_t count = 0;
  Sum sum = 0;
};

struct PainTransfer {
  uint64_t line = 0;
  std::string instruction_id, end_to_end_id, amount, currency, creditor;
  std::string transfer_currency;  // of an EqvtAmt
  Remittance remittance;
  PainAgent agent;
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

std::optional<Remittance::Part> find_remittance_part(std::string_view path) {
  using Part = Remittance::Part;
  if (path == "/RmtInf/Ustrd") return Part::text;
  if (path == "/RmtInf/Strd/AddtlRmtInf") return Part::structured_text;
  if (path == "/RmtInf/Strd/CdtrRefInf/Ref") return Part::creditor_reference;
  if (path == "/RmtInf/Strd/RfrdDocInf/Nb") return Part::document_number;
  return {};
}

class PainReader {
 public:
  PainReader(InputFile& input, FileForm& form, const RowSink& sink)
      : input_(input),
        form_(form),
        sink_(sink),
        foreign_(explain_foreign_xml(input.text())),
        parser_(XML_ParserCreate(input.is_converted() ? "UTF-8" : nullptr), XML_ParserFree) {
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
        fail(explain_syntax());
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
    return result_;
  }

 private:
  static PainReader& of(void* self) { return *static_cast<PainReader*>(self); }

  std::string explain_syntax() const {
    const XML_Error error = XML_GetErrorCode(parser_.get());
    if (error == XML_ERROR_UNKNOWN_ENCODING)
      return "the XML declares an unknown encoding. Pass the file's encoding with --encoding";
    return std::string("the XML is truncated or malformed: ") + XML_ErrorString(error);
  }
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
    for (; *attributes && find_field() == &transfer_.amount; attributes += 2)
      if (std::string_view(attributes[0]) == "Ccy") transfer_.currency = attributes[1];
  }

  void note_version(const char** attributes) {
    for (; *attributes; attributes += 2) {
      const std::string_view value = attributes[1];
      const size_t start = value.rfind("pain.001.");
      if (std::string_view(attributes[0]).starts_with("xmlns") && start != value.npos)
        form_.message_version = value.substr(start, std::size("pain.001.001.09") - 1);
    }
  }

  std::string* find_field() {
    const auto is_account = [](std::string_view path, std::string_view name) {
      if (!path.starts_with(name)) return false;
      path.remove_prefix(name.size());
      return path == "/Id/IBAN" || path == "/Id/Othr/Id" || path == "/Id/PrtryAcct/Id";
    };
    std::string_view path = path_;
    if (path.starts_with(kTransfer)) {
      path.remove_prefix(kTransfer.size());
      if (path == "/PmtId/InstrId") return &transfer_.instruction_id;
      if (path == "/PmtId/EndToEndId") return &transfer_.end_to_end_id;
      if (path == "/Amt/InstdAmt" || path == "/Amt/EqvtAmt/Amt") return &transfer_.amount;
      if (path == "/Amt/EqvtAmt/CcyOfTrf") return &transfer_.transfer_currency;
      if (path.starts_with(kCreditorAgent))
        return transfer_.agent.find_field(path.substr(kCreditorAgent.size()));
      return is_account(path, "/CdtrAcct") ? &transfer_.creditor : nullptr;
    }
    if (path == "/M/GrpHdr/MsgId") return &message_.id;
    if (path == "/M/GrpHdr/NbOfTxs") return &message_.said_count;
    if (path == "/M/GrpHdr/CtrlSum") return &message_.said_sum;
    if (path == "/M/PmtInf/PmtInfId") return &batch_.id;
    if (path == "/M/PmtInf/NbOfTxs") return &batch_.said_count;
    if (path == "/M/PmtInf/CtrlSum") return &batch_.said_sum;
    if (path.starts_with("/M/PmtInf/ReqdExctnDt")) return &batch_.date;
    if (path.starts_with(kDebtorAgent))
      return batch_.agent.find_field(path.substr(kDebtorAgent.size()));
    return is_account(path, "/M/PmtInf/DbtrAcct") ? &batch_.debtor : nullptr;
  }

  void store(std::string& field) {
    if (!field.empty() || (batch_.count > 0 && (&field == &batch_.date || &field == &batch_.id)))
      fail(path_.substr(3) + " occurs twice, or after the transfers of its batch");
    else
      field = text_;
  }

  void store_text() {
    text_.erase(text_.find_last_not_of(" \t\r\n") + 1).erase(0, text_.find_first_not_of(" \t\r\n"));
    if (text_.empty()) return;
    if (std::string* const field = find_field()) return store(*field);
    if (!path_.starts_with(kTransfer)) return;
    if (const auto part = find_remittance_part(std::string_view(path_).substr(kTransfer.size())))
      transfer_.remittance.add(*part, text_);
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
    CsvRecord row{.line = transfer_.line,
                  .fields = {id, batch_.debtor, transfer_.creditor, transfer_.amount,
                             transfer_.currency, "", batch_.date, own.empty() ? id : own,
                             batch_.agent.code(), transfer_.agent.code(), ""},
                  .has_line_end = true};
    if (transfer_.amount.contains(','))
      return fail("InstdAmt: expected a decimal point, not a comma");
    if (auto filled = fill_reference_and_key(own, row); !filled) return stop(filled.error());
    check_currencies(row);
    uint64_t hash = 0;
    for (size_t i = 1; i < row.fields.size(); ++i)
      if (i != kEndToEndField)
        hash = base::hash_bytes(row.fields[i].data(), row.fields[i].size(), hash);
    row.fields.push_back("k" + std::to_string(hash));  // A spreadsheet would round a plain number.
    row.names = {message_.id, batch_.id, transfer_.instruction_id, transfer_.end_to_end_id};
    if (auto taken = sink_(row); !taken) stop(taken.error());
  }

  Result<void> fill_reference_and_key(const std::string& end_to_end_id, CsvRecord& row) {
    const Remittance& remittance = transfer_.remittance;
    OrderText transfer{.debit_account = batch_.debtor,
                       .credit_account = transfer_.creditor,
                       .amount = transfer_.amount,
                       .execution_date = batch_.date,
                       .credit_bank = transfer_.agent.code()};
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

  void object(const std::string& why) {
    if (form_.objection.empty())
      form_.objection = "line " + std::to_string(transfer_.line) + ": " + why;
  }

  void check_currencies(CsvRecord& row) {
    const std::string& currency = transfer_.currency;
    if (!transfer_.transfer_currency.empty() &&
        !is_same_code(transfer_.transfer_currency, currency)) {
      row.problem = "EqvtAmt asks for a conversion, but casbook does not convert currencies";
      row.fields[kAmountField].clear();  // or the rejects file would pay it without a conversion
      return object("EqvtAmt asks to convert " + base::quoted(currency) + " to " +
                    base::quoted(transfer_.transfer_currency) +
                    ", but casbook does not convert currencies. Remove the transfer, or give its "
                    "InstdAmt in the currency of both accounts");
    }
    if (currency.empty()) return;
    const std::string debtor = batch_.agent.code() + '\0' + batch_.debtor;
    const std::string& first = debtor_currencies_.try_emplace(debtor, currency).first->second;
    if (!is_same_code(first, currency))
      object("the debtor account " + base::quoted(batch_.debtor) + " pays in both " +
             base::quoted(first) + " and " + base::quoted(currency) +
             ", but an account has one ledger, and casbook does not convert currencies. Use a "
             "batch with its own debtor account for each currency");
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

  static constexpr size_t kAmountField = 3, kReferenceField = 5, kEndToEndField = 7;
  static constexpr std::string_view kTransfer = "/M/PmtInf/CdtTrfTxInf";
  static constexpr std::string_view kDebtorAgent = "/M/PmtInf/DbtrAgt", kCreditorAgent = "/CdtrAgt";

  InputFile& input_;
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
  std::unordered_map<std::string, std::string> debtor_currencies_;  // by bank and account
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
                                  std::string(kTransferKeyColumn)};
  auto header = parse_header(headings, options.columns);
  if (!header) return header.error();
  // A payment has room for a time or for a key.
  if (header->has(&OrderText::time) && header->has_transfer_keys())
    header->columns.back() = {header->columns.back().name.append(kNotRead)};
  header->columns.push_back({std::string(kOrderKeyColumn)});
  form.header = std::move(*header), form.decimal_mark = '.', form.separator = 0;
  return PainReader(input, form, sink).read();
}

}  // namespace casbook::files
