#include "files/formats/pain_elements.h"

#include <algorithm>
#include <ranges>
#include <span>

namespace casbook::files {

namespace {

// The paths are separated by blanks. Each also stands for all that is below it.
struct ElementPaths {
  PainElement meaning;
  std::string_view paths;
};

using Meaning = PainElement;

constexpr ElementPaths kOfHeader[] = {
    {Meaning::id, "MsgId"},
    {Meaning::count, "NbOfTxs"},
    {Meaning::sum, "CtrlSum"},
    {Meaning::approval, "Authstn/Cd"},
    {Meaning::harmless, "CreDtTm InitgPty FwdgAgt BtchBookg Grpg InitnSrc"}};

constexpr ElementPaths kOfBatch[] = {
    {Meaning::id, "PmtInfId"},
    {Meaning::count, "NbOfTxs"},
    {Meaning::sum, "CtrlSum"},
    {Meaning::date, "ReqdExctnDt"},
    {Meaning::method, "PmtMtd"},
    {Meaning::harmless,
     "BtchBookg ReqdAdvcTp PmtTpInf PoolgAdjstmntDt Dbtr UltmtDbtr DbtrAgtAcct ChrgBr ChrgsAcct "
     "ChrgsAcctAgt"}};

constexpr ElementPaths kOfTransfer[] = {
    {Meaning::end_to_end_id, "PmtId/EndToEndId"},
    {Meaning::amount, "Amt/InstdAmt Amt/EqvtAmt/Amt"},
    {Meaning::text, "RmtInf/Ustrd"},
    {Meaning::instruction_id, "PmtId/InstrId"},
    {Meaning::transfer_currency, "Amt/EqvtAmt/CcyOfTrf"},
    {Meaning::structured_text, "RmtInf/Strd/AddtlRmtInf"},
    {Meaning::creditor_reference, "RmtInf/Strd/CdtrRefInf/Ref"},
    {Meaning::document_number, "RmtInf/Strd/RfrdDocInf/Nb"},
    {Meaning::harmless,
     "Cdtr RmtInf PmtId/UETR PmtTpInf ChrgBr UltmtDbtr UltmtCdtr CdtrAgtAcct Purp RgltryRptg Tax "
     "RltdRmtInf IntrmyAgt1 IntrmyAgt1Acct IntrmyAgt2 IntrmyAgt2Acct IntrmyAgt3 IntrmyAgt3Acct"}};

constexpr ElementPaths kOfAccount[] = {{Meaning::account, "Id/IBAN Id/Othr/Id Id/PrtryAcct/Id"},
                                       {Meaning::account_currency, "Ccy"},
                                       {Meaning::scheme, "Id/Othr/SchmeNm"},
                                       {Meaning::account_type, "Tp"},
                                       {Meaning::harmless, "Nm"}};

constexpr ElementPaths kOfAgent[] = {
    {Meaning::bic, "FinInstnId/BIC FinInstnId/BICFI"},
    {Meaning::member_id, "FinInstnId/ClrSysMmbId/MmbId FinInstnId/ClrSysMmbId/Id"},
    {Meaning::other_bank_id, "FinInstnId/Othr/Id FinInstnId/PrtryId/Id"},
    {Meaning::branch, "BrnchId/Id"},
    {Meaning::clearing_system, "FinInstnId/ClrSysMmbId/ClrSysId"},
    {Meaning::bank_name, "FinInstnId/Nm"},
    {Meaning::harmless,
     "FinInstnId/PstlAdr FinInstnId/LEI FinInstnId/Othr BrnchId/Nm BrnchId/PstlAdr BrnchId/LEI"}};

// The first parent that a path has decides.
constexpr std::pair<std::string_view, std::span<const ElementPaths>> kParents[] = {
    {"/PmtInf/CdtTrfTxInf/CdtrAcct/", kOfAccount},
    {"/PmtInf/CdtTrfTxInf/CdtrAgt/", kOfAgent},
    {"/PmtInf/CdtTrfTxInf/", kOfTransfer},
    {"/PmtInf/DbtrAcct/", kOfAccount},
    {"/PmtInf/DbtrAgt/", kOfAgent},
    {"/PmtInf/", kOfBatch},
    {"/GrpHdr/", kOfHeader}};

}  // namespace

PainElement classify_element(std::string_view path) {
  const auto* const parent =
      std::ranges::find_if(kParents, [&](const auto& one) { return path.starts_with(one.first); });
  if (parent == std::end(kParents)) return PainElement::unknown;
  path.remove_prefix(parent->first.size());
  for (const ElementPaths& known : parent->second)
    for (const auto word : std::views::split(known.paths, ' ')) {
      const std::string_view own(word);
      if (path.starts_with(own) && (path.size() == own.size() || path[own.size()] == '/'))
        return known.meaning;
    }
  return PainElement::unknown;
}

}  // namespace casbook::files
