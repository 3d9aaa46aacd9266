// JSON that is built as text, and the shortcuts for plain text and times.
#include "shared/json_text.h"

#include <chrono>
#include <format>

#include <gtest/gtest.h>

#include "support/csv_cell.h"
#include "support/time_text.h"
#include "support/words.h"

namespace casbook::cli::json_text_test {
namespace {

template <class Object>
Object describe(const std::string& text) {
  Object inner, list = Object::array(), object;
  inner["text"] = text;
  list.push_back(inner);
  list.push_back(Object::array());
  object["least"] = INT64_MIN;
  object["most"] = UINT64_MAX;
  object["flag"] = text.empty();
  object["null"] = Json();
  object["texts"] = std::vector<std::string_view>{text, ""};
  object["list"] = list;
  return object;
}

TEST(JsonText, HasTheSameBytesAsATree) {
  std::vector<std::string> texts{"", "žluť", "\xe2\x80\xae", "\xe2\x82", std::string(2000, 'x')};
  for (int byte = 0; byte < 256; ++byte) texts.push_back({'a', static_cast<char>(byte), 'z'});
  for (const std::string& text : texts)
    EXPECT_EQ(describe<JsonText>(text).text(), dump_json(describe<Json>(text)));
}

TEST(JsonText, WritesAnEmptyOptionalAsNull) {
  JsonText object;
  object["a"] = std::optional<std::string>();
  object["b"] = std::optional<std::string>("");
  EXPECT_EQ(object.text(), R"({"a":null,"b":""})");
}

// A letter outside ASCII makes each function take its general path.
TEST(PlainText, IsEscapedLikeAnyOtherText) {
  for (int byte = 0; byte < 256; ++byte)
    for (const std::string rest : {"x41", "=1"}) {
      const std::string text = static_cast<char>(byte) + rest;
      EXPECT_EQ(base::visible(text) + "ž", base::visible(text + "ž"));
      EXPECT_EQ(as_utf8(text) + "ž", as_utf8(text + "ž"));
      std::string cell = csv_cell(text + "ž");
      EXPECT_EQ(csv_cell(text), cell.erase(cell.rfind("ž"), 2));
    }
}

TEST(TimeText, IsWrittenAsTheStandardLibraryWritesIt) {
  using Time = std::chrono::sys_time<std::chrono::milliseconds>;
  for (int64_t ms = -62'000'000'000'000; ms < 300'000'000'000'000; ms += 98'765'432'101)
    EXPECT_EQ(format_time(ms), std::format("{:%FT%T}Z", Time(std::chrono::milliseconds(ms))));
}

}  // namespace
}  // namespace casbook::cli::json_text_test
