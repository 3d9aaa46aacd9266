// Each field of a transfer in the table has a keyword, and survives the way to the resolver.
#include <gtest/gtest.h>

#include "service/requests/flat.h"
#include "service/requests/request_fields.h"
#include "service/requests/table.h"
#include "service/requests/validation.h"
#include "support/small_book.h"

namespace casbook::client::transfer_fields_test {
namespace {

using service::flat::encode;

std::map<std::string, std::string> encode_fields(const Transfer& transfer) {
  std::map<std::string, std::string> fields;
  service::Fields<Transfer>::visit(
      transfer, [&](const char* name, const auto& member) { fields[name] = encode(member); });
  return fields;
}

// Returns a refund with one keyword, which has the first of several values that it takes.
Transfer spell(const service::RequestField& field) {
  const std::string position = std::to_string(Position::of(1, 1).value);
  for (const std::string_view value : {"7", position.c_str(), "debit"}) {
    service::NamedRequest named(PaymentKind::refund, test_support::payment_id("id"));
    named.ledger = "EUR";
    const std::string_view values[] = {value, value};
    if (field.take(named, std::span(values).first(field.value_count)))
      return service::make_transfer(named);
  }
  ADD_FAILURE() << field.keyword << " takes none of the values";
  return {};
}

TEST(TransferFields, EachHasAKeywordThatSurvivesBothConversions) {
  auto unspelled = encode_fields(Transfer::refund("id", "EUR", ""));
  unspelled.erase("kind");
  unspelled.erase("id");
  unspelled.erase("is_from_file");
  for (const service::RequestField& field : service::request_fields()) {
    // A counter is the gateway's own kind of guard.
    if (field.keyword.empty() || field.keyword == "counter") continue;
    const Transfer spelled = spell(field);
    for (const auto& [name, bytes] : encode_fields(spelled))
      if (unspelled.contains(name) && unspelled[name] != bytes) unspelled.erase(name);
    NamedRequests named;
    ASSERT_TRUE(name_transfers(spelled, named)) << field.keyword;
    EXPECT_EQ(encode_fields(service::make_transfer(named[0])), encode_fields(spelled));
  }
  EXPECT_EQ(unspelled, decltype(unspelled)());
}

TEST(TransferFields, TheMarkOfAFileSurvivesBothConversions) {
  Transfer marked = Transfer::payment("message/batch/1", "EUR").debit("a", 1).credit("b", 1);
  marked.is_from_file = true;
  NamedRequests named;
  ASSERT_TRUE(name_transfers(marked, named));
  EXPECT_TRUE(named[0].id().value.is_from_file());
  EXPECT_TRUE(service::make_transfer(named[0]).is_from_file);
}

}  // namespace
}  // namespace casbook::client::transfer_fields_test
