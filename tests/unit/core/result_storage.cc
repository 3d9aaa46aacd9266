// A Result has the layout, the traits and the behaviour of a std::variant. The layout is part of
// the ABI, which tests/install/abi cannot record for a template.
#include <gtest/gtest.h>

#include <array>
#include <stdexcept>

#include <casbook/casbook.h>

namespace casbook::result_storage_test {
namespace {

template <class T>
struct Released {
  std::variant<T, Error> content;
};

// The members of a derived class, such as client::Resolved, could move into padding.
template <class Base>
struct Extended : Base {
  char more;
};

template <class T>
constexpr std::array<size_t, 11> kTraits{sizeof(T),
                                         alignof(T),
                                         sizeof(Extended<T>),
                                         std::is_copy_constructible_v<T>,
                                         std::is_copy_assignable_v<T>,
                                         std::is_move_constructible_v<T>,
                                         std::is_move_assignable_v<T>,
                                         std::is_nothrow_move_constructible_v<T>,
                                         std::is_nothrow_move_assignable_v<T>,
                                         std::is_nothrow_destructible_v<T>,
                                         std::is_trivially_copyable_v<T>};

struct alignas(64) Large {
  std::array<char, 200> bytes;
};

// It has no move constructor, so a move can throw too.
struct Fragile {
  Fragile() = default;
  Fragile(const Fragile& other) {
    if (other.throws) throw std::runtime_error("no copy");
  }
  Fragile& operator=(const Fragile&) = default;

  bool throws = false;
};

template <class... T>
constexpr bool kHaveReleasedTraits = ((kTraits<Result<T>> == kTraits<Released<T>>) && ...);

static_assert(kHaveReleasedTraits<bool, const int, std::string, std::unique_ptr<int>, Large,
                                  Fragile, Receipt, Book, Session, Result<int>>);
static_assert(kTraits<Result<void>> == kTraits<Released<std::monostate>>);
static_assert(std::is_standard_layout_v<Result<int>> && std::is_standard_layout_v<Result<void>>);

const Error kLongError{.code = Code::io_error, .detail = std::string(100, 'x')};

// Reads the bytes of a Result as those of a variant.
template <class T, class Stored>
const std::variant<T, Error>& view_as_released(const Result<Stored>& result) {
  const void* bytes = &result;
  asm("" : "+r"(bytes) : : "memory");
  return static_cast<const Released<T>*>(bytes)->content;
}

TEST(ResultStorage, HasTheBytesOfAVariant) {
  EXPECT_EQ(std::get<int>(view_as_released<int>(Result<int>(7))), 7);
  EXPECT_EQ(std::get<Error>(view_as_released<Large>(Result<Large>(kLongError))).detail,
            kLongError.detail);
  EXPECT_EQ(view_as_released<std::monostate>(Result<void>()).index(), 0u);
  EXPECT_EQ(view_as_released<std::monostate>(Result<void>(Code::undone)).index(), 1u);
}

TEST(ResultStorage, AssignsBetweenAllStatesAndKeepsNothingOld) {
  using Shared = Result<std::shared_ptr<int>>;
  const auto old_value = std::make_shared<int>(1);
  const auto new_value = std::make_shared<int>(2);
  for (const Shared& before : {Shared(old_value), Shared(Code::undone)}) {
    for (const Shared& after : {Shared(new_value), Shared(kLongError)}) {
      std::array results{before, before, after};
      results[0] = after;
      results[1] = Shared(after);
      results[2] = results.back();
      EXPECT_EQ(old_value.use_count(), 2);
      for (const Shared& result : results) {
        ASSERT_EQ(!result, !after);
        EXPECT_TRUE(result ? *result == new_value : result.error().detail == kLongError.detail);
      }
    }
  }
  EXPECT_EQ(new_value.use_count(), 1);
}

TEST(ResultStorage, CopiesATypeThatCannotMove) {
  struct CopyOnly {
    CopyOnly(const CopyOnly&) = default;
    CopyOnly(CopyOnly&&) = delete;
    CopyOnly& operator=(const CopyOnly&) = default;
  };
  Result<CopyOnly> result = Code::undone;
  result = Result<CopyOnly>(kLongError);
  EXPECT_EQ(result.error().detail, kLongError.detail);
}

TEST(ResultStorage, CopiesATypeThatIsMadeFromItsOwnResult) {
  struct Report {
    Report() = default;
    explicit Report(const Result<Report>& earlier) : pages(earlier->pages + 1) {}

    int pages = 1;
  };
  const Result<Report> first = Report();
  Result<Report> second = first;
  second = Report(second);
  EXPECT_EQ(second->pages, 2);
}

TEST(ResultStorage, InitialisesASuccessAtCompileTime) {
  static constinit Result<void> success;
  EXPECT_TRUE(success);
}

TEST(ResultStorage, SurvivesAnAssignmentThatThrows) {
  Result<Fragile> fragile = Fragile();
  fragile->throws = true;
  Result<Fragile> result = kLongError;
  EXPECT_THROW(result = fragile, std::runtime_error);
  EXPECT_EQ(result.error().detail, kLongError.detail);
  EXPECT_THROW(result = std::move(fragile), std::runtime_error);
  EXPECT_FALSE(result);
  EXPECT_THROW(result.error(), std::bad_variant_access);
  EXPECT_THROW(*result, std::bad_variant_access);
  result = Fragile();
  EXPECT_TRUE(result);
}

}  // namespace
}  // namespace casbook::result_storage_test
