// Fuzzes the decoder of flat requests and answers with damaged bytes. It must stay within the
// bytes, and what it accepts must survive another round and the checks of a request.
//
// CASBOOK_SCALE multiplies the seeds, and CASBOOK_SEED is the first.
#include <gtest/gtest.h>

#include "service/requests/link_requests.h"
#include "service/requests/validation.h"
#include "support/random.h"
#include "support/run_settings.h"

namespace casbook::flat_requests_test {
namespace {

namespace flat = service::flat;
using Request = std::variant<client::AnyRequest, service::LinkRequest>;

// Gives every field of the table a random value.
template <class T>
void fill(T& value, test::Random& random) {
  if constexpr (std::is_enum_v<T>) {
    value = static_cast<T>(random.below(static_cast<uint64_t>(service::LastValue<T>::kValue) + 1));
  } else if constexpr (std::is_integral_v<T>) {
    value = static_cast<T>(random.below(3) == 0 ? 0 : random.next() >> random.below(64));
  } else if constexpr (flat::kIs<T, std::chrono::duration>) {
    value = T(static_cast<int64_t>(random.next()) >> random.below(64));
  } else if constexpr (flat::Text<T>) {
    value.assign(random.below(random.below(8) == 0 ? 300 : 9), static_cast<char>(random.next()));
  } else if constexpr (flat::kIs<T, std::optional>) {
    if (random.below(2) == 0) fill(value.emplace(), random);
  } else if constexpr (flat::kIs<T, std::variant>) {
    constexpr size_t kCount = std::variant_size_v<T>;
    boost::mp11::mp_with_index<kCount>(random.below(kCount), [&](auto index) {
      if constexpr (std::is_default_constructible_v<std::variant_alternative_t<index, T>>)
        fill(value.template emplace<index>(), random);
    });
  } else if constexpr (flat::kIs<T, std::map>) {
    fill(value[std::to_string(random.next())], random);
  } else if constexpr (requires { value.begin(); }) {
    if constexpr (flat::kIs<T, std::vector>) value.resize(random.below(4));
    for (auto& item : value) fill(item, random);
  } else if constexpr (!std::is_empty_v<T>) {
    service::Fields<T>::visit(value, [&](const char*, auto& member) { fill(member, random); });
  }
}

// Returns a vector without spare capacity, so that a sanitizer sees a read past its end.
std::vector<char> spoil(std::string bytes, test::Random& random) {
  for (uint64_t changes = 1 + random.below(2); changes > 0 && !bytes.empty(); --changes) {
    const size_t place = random.below(bytes.size());
    const uint64_t kind = random.below(6);
    if (kind == 0) bytes.resize(place);
    if (kind == 1) bytes.erase(place, 1);
    if (kind == 2) bytes.insert(place, 1 + random.below(10), '\xff');
    if (kind >= 3) bytes[place] = static_cast<char>(kind == 3 ? random.next() : random.below(4));
  }
  return {bytes.begin(), bytes.end()};
}

void check_if_request(const auto&) {}
void check_if_request(const Request& request) {
  if (const auto* const asked = std::get_if<client::AnyRequest>(&request))
    std::ignore = client::check_request(*asked, client::Texts::bytes);
}

// One value receives everything, as in a gateway, so a leftover of an earlier one would show.
template <class T>
void fuzz() {
  constexpr uint64_t kRounds = 5000;
  test::Random random(test_support::first_seed());
  T received;
  uint64_t accepted = 0;
  uint64_t refused = 0;
  for (uint64_t round = 0; round < test_support::scaled_count(kRounds); ++round) {
    T sent;
    fill(sent, random);
    const std::string bytes = flat::encode(sent);
    ASSERT_LE(bytes.size(), flat::bound(sent));
    ASSERT_TRUE(flat::Reader(bytes).read_last(received));
    ASSERT_EQ(flat::encode(received), bytes);
    ASSERT_FALSE(flat::Reader(std::string_view(bytes).substr(0, bytes.size() - 1)).read(received));
    const std::vector<char> spoiled = spoil(bytes, random);
    const bool is_sound = flat::Reader({spoiled.data(), spoiled.size()}).read_last(received);
    ++(is_sound ? accepted : refused);
    if (!is_sound) continue;
    ASSERT_LE(flat::encode(received).size(), spoiled.size());
    check_if_request(received);
  }
  EXPECT_GT(accepted, kRounds / 20);
  EXPECT_GT(refused, kRounds / 20);
}

TEST(FlatFuzz, Requests) { fuzz<Request>(); }

TEST(FlatFuzz, Answers) {
  fuzz<std::variant<service::Failure, client::AnyAnswer, service::BookIdentification>>();
}

TEST(FlatFuzz, ANumberBeyondItsFieldIsRefused) {
  uint32_t narrow = 0;
  uint64_t wide = 0;
  Side side{};
  std::vector<std::string> texts;
  EXPECT_FALSE(flat::Reader(flat::encode(uint64_t{1} << 32)).read(narrow));
  EXPECT_FALSE(flat::Reader(std::string(9, '\xff') + '\2').read(wide));
  EXPECT_FALSE(flat::Reader("\2").read(side));
  EXPECT_FALSE(flat::Reader(flat::encode(UINT32_MAX, 0U)).read(texts));
  EXPECT_EQ(texts.capacity(), 0U);
}

}  // namespace
}  // namespace casbook::flat_requests_test
