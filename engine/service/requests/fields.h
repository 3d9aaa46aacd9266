// How the table of fields (table.h) describes a struct or an enum.
#pragma once

#include <boost/preprocessor/seq/for_each.hpp>
#include <boost/preprocessor/stringize.hpp>
#include <boost/preprocessor/variadic/to_seq.hpp>

namespace casbook::service {

// Fields<T>::visit(whole, take) calls take(name, member) for each member, in the row's order.
template <class T>
struct Fields;

// The highest value that an enum can have in a request or an answer.
template <class Enum>
struct LastValue;

}  // namespace casbook::service

// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are types and names
#define CASBOOK_VISIT_FIELD(unused, whole, name) take(BOOST_PP_STRINGIZE(name), whole.name);

// Both belong into the namespace casbook::service. A row that lacks a member does not compile.
#define CASBOOK_FIELDS(Type, ...)                                                              \
  template <>                                                                                  \
  struct Fields<Type> {                                                                        \
    static void visit(auto& whole, const auto& take) {                                         \
      [[maybe_unused]] auto& [__VA_ARGS__] = whole;                                            \
      BOOST_PP_SEQ_FOR_EACH(CASBOOK_VISIT_FIELD, whole, BOOST_PP_VARIADIC_TO_SEQ(__VA_ARGS__)) \
    }                                                                                          \
  }

#define CASBOOK_VALUES(Enum, last)             \
  template <>                                  \
  struct LastValue<Enum> {                     \
    static constexpr Enum kValue = Enum::last; \
  }
// NOLINTEND(bugprone-macro-parentheses)
