// Converts Python values into the client's requests. A request is a sequence of its type's name and
// its fields, in the order of its row in table.h. Only a Transfer has named terms instead.

#include <algorithm>
#include <stdexcept>

#include "python/native/conversions.h"
#include "service/requests/flat.h"

namespace casbook::python {
namespace {

using service::Fields;
using service::flat::kIs;

// The fields whose arguments have other names in Python.
constexpr std::pair<std::string_view, std::string_view> kRenamed[] = {
    {"related", "of"},        {"balanced", "side"},     {"bounds", "limits"},
    {"min", "min_available"}, {"max", "max_available"}, {"names", "name"}};
// These texts can also be given as an int or a UUID.
constexpr std::string_view kIds[] = {"id",       "related", "payer", "account",
                                     "accounts", "name",    "names", "owner"};
// None leaves these fields at their defaults.
constexpr std::string_view kOmissible[] = {"payer", "count", "ttl", "owner"};

Object name_argument(std::string_view field) {
  for (const auto& [in_table, in_python] : kRenamed)
    if (field == in_table) return Object::text(in_python);
  return Object::text(field);
}

std::string_view find_field(std::string_view argument) {
  for (const auto& [in_table, in_python] : kRenamed)
    if (argument == in_python) return in_table;
  return argument;
}

std::optional<int64_t> try_int64(PyObject* item) {
  if (!PyLong_Check(item) || PyBool_Check(item)) return std::nullopt;
  int overflow = 0;
  const int64_t value = PyLong_AsLongLongAndOverflow(item, &overflow);
  return overflow == 0 ? std::optional(value) : std::nullopt;
}

class Items {
 public:
  // It copies a list, which another thread could change during a conversion.
  explicit Items(PyObject* sequence) : tuple_(PySequence_Tuple(sequence)) {}

  size_t count_left() const { return static_cast<size_t>(Py_SIZE(tuple_.get()) - index_); }
  PyObject* next() { return at(index_++); }

  PyObject* at(Py_ssize_t index) const {
    PyObject* const item = PyTuple_GetItem(tuple_.get(), index);
    if (item == nullptr) throw Raised{};
    return item;
  }

 private:
  Object tuple_;
  Py_ssize_t index_ = 0;
};

// Each function takes the field's name for its error. Types other than str and int are converted by
// casbook._bridge.
class ArgumentReader {
 public:
  explicit ArgumentReader(const Object& bridge) : bridge_(bridge) {}

  template <class T>
  void read_fields(Items& from, T& into) const {
    if constexpr (!std::is_empty_v<T>)
      Fields<T>::visit(into, [&](const char* field, auto& member) {
        PyObject* const item = from.next();
        const bool is_omitted = item == Py_None && (std::is_same_v<T, client::Transfer::Leg>
                                                        ? std::string_view(field) == "ledger"
                                                        : std::ranges::contains(kOmissible, field));
        if (!is_omitted) this->read(item, field, member);
      });
    if (from.count_left() != 0) throw std::invalid_argument("a request has too many fields");
  }

  void read_fields(Items& from, client::Transfer& into) const {
    read(from.next(), "id", into.id);
    read(from.next(), "ledger", into.ledger);
    into.postings.reserve(from.count_left());
    while (from.count_left() > 0) read_term(Items(from.next()), into);
  }

  template <class T>
  void read(PyObject* item, const char* field, T& into) const {
    if constexpr (std::is_same_v<T, bool>) {
      if (!PyBool_Check(item)) refuse(item, field, "True or False");
      into = item == Py_True;
    } else if constexpr (std::is_integral_v<T>) {
      const uint64_t value = PyLong_AsUnsignedLongLong(item);
      if (PyErr_Occurred() || PyBool_Check(item) || !std::in_range<T>(value))
        refuse(item, field, "an int from 0 to " + std::to_string(std::numeric_limits<T>::max()));
      into = static_cast<T>(value);
    } else if constexpr (std::is_same_v<T, BalancedSide>) {
      into = choose<Side>(item, field) == Side::debit ? T::debit : T::credit;
    } else if constexpr (std::is_enum_v<T>) {
      into = choose<T>(item, field);
    } else if constexpr (std::is_same_v<T, Position>) {
      read(item, field, into.value);
    } else if constexpr (std::is_same_v<T, std::chrono::milliseconds>) {
      into = T(try_int64(convert("to_milliseconds", item, field).get()).value());
    } else if constexpr (kIs<T, std::optional>) {
      item == Py_None ? into.reset() : read(item, field, into.emplace());
    } else if constexpr (kIs<T, std::vector>) {
      for (Items list(item); list.count_left() > 0;) read(list.next(), field, into.emplace_back());
    } else {
      const char* const converter = std::is_same_v<T, client::Fence>    ? "to_fence"
                                    : std::is_same_v<T, client::Bounds> ? "to_pair"
                                                                        : nullptr;
      Items members(converter ? convert(converter, item, field).get() : item);
      if (std::is_same_v<T, client::Transfer>) members.next();  // the name of the request
      read_fields(members, into);
    }
  }

  void read(PyObject* item, const char* field, std::string& into) const {
    if (PyUnicode_CheckExact(item) || !std::ranges::contains(kIds, field))
      into = view(item, field);
    else if (const auto number = try_int64(item))
      into = std::to_string(*number);
    else
      into = view(convert("to_id", item, field).get(), field);
  }

  void read(PyObject* item, const char* field, client::Money& into) const {
    if (const auto units = try_int64(item))
      into = *units;
    else
      into = std::string(view(convert("to_decimal", item, field).get(), field));
  }

  void read(PyObject* item, const char* field, std::array<uint64_t, 2>& into) const {
    Items halves(convert("to_halves", item, field).get());
    for (uint64_t& half : into) read(halves.next(), field, half);
  }

  // The view lives as long as the item.
  std::string_view view(PyObject* item, const char* field) const {
    Py_ssize_t bytes = 0;
    const char* const data = PyUnicode_AsUTF8AndSize(item, &bytes);
    if (data == nullptr) refuse(item, field, "a str of valid Unicode");
    return {data, static_cast<size_t>(bytes)};
  }

  Object convert(const char* converter, PyObject* item, const char* field) const {
    return bridge_.attribute(converter)(Object::share(item), name_argument(field));
  }

 private:
  // A term is a posting, a guard, or the name and the value of any other field.
  void read_term(Items term, client::Transfer& into) const {
    const std::string_view name = view(term.at(0), "term");
    if (name == "debit" || name == "credit") return read_fields(term, into.postings.emplace_back());
    if (name == "guard") {
      client::Fence fence;
      read(term.at(1), "guard", fence);
      into.guard(std::move(fence));
      return;
    }
    const std::string_view wanted = find_field(name);
    bool is_known = false;
    Fields<client::Transfer>::visit(into, [&](const char* field, auto& member) {
      if (is_known || wanted != field) return;
      is_known = true;
      this->read(term.at(1), field, member);
    });
    if (!is_known) throw std::invalid_argument("unknown term of a transfer");
  }

  template <class Enum>
  Enum choose(PyObject* item, const char* field) const {
    const std::string_view name = PyUnicode_Check(item) ? view(item, field) : "";
    constexpr int kCount = std::to_underlying(service::LastValue<Enum>::kValue) + 1;
    for (int i = 0; i < kCount; ++i)
      if (name == name_of(static_cast<Enum>(i))) return static_cast<Enum>(i);
    std::string expected = "one of";
    for (int i = 0; i < kCount; ++i)
      expected.append(" '").append(name_of(static_cast<Enum>(i))).append("'");
    refuse(item, field, expected);
  }

  [[noreturn]] void refuse(PyObject* item, const char* field, std::string_view expected) const {
    PyErr_Clear();
    const Object make = bridge_.attribute("wrong_argument");
    raise_exception(make(Object::share(item), name_argument(field), Object::text(expected)));
  }

  const Object& bridge_;
};

}  // namespace

client::AnyRequest read_request(const Object& bridge, PyObject* request) {
  using boost::mp11::mp_identity;
  const ArgumentReader reader(bridge);
  Items from(request);
  const std::string_view name = reader.view(from.next(), "request");
  client::AnyRequest read;
  bool is_known = false;
  boost::mp11::mp_for_each<boost::mp11::mp_transform<mp_identity, client::AnyRequest>>(
      [&]<class Request>(mp_identity<Request>) {
        if (is_known || name != kTypeName<Request>) return;
        is_known = true;
        if constexpr (std::is_same_v<Request, client::ReleaseLease>)
          read = Request{open_capsule<client::HeldLease>(from.next(), kLeaseCapsule)};
        else if constexpr (std::is_same_v<Request, client::Transfer>)
          reader.read_fields(from, std::get<Request>(read));  // A new variant already holds one.
        else
          reader.read_fields(from, read.emplace<Request>());
      });
  if (!is_known) throw std::invalid_argument("unknown request");
  return read;
}

client::Timeout read_timeout(const Object& bridge, PyObject* timeout) {
  client::Timeout read;
  ArgumentReader(bridge).read(timeout, "timeout", read);
  return read;
}

Opening read_opening(const Object& bridge, PyObject* opening) {
  const ArgumentReader reader(bridge);
  Items from(opening);
  const auto read_given = [&](const char* field, auto& into) {
    if (PyObject* const item = from.next(); item != Py_None) reader.read(item, field, into);
  };
  Opening read{std::string(reader.view(from.next(), "book"))};
  read_given("level", read.options.level);
  read_given("timeout", read.options.timeout);
  read_given("queue", read.options.queue);
  read_given("sessions", read.options.sessions);
  if (PyObject* const directory = from.next(); directory != Py_None) {
    const Object bytes = reader.convert("to_path", directory, "directory");
    const char* const data = PyBytes_AsString(bytes.get());
    if (data == nullptr) throw Raised{};
    read.options.directory.assign(data, static_cast<size_t>(PyBytes_Size(bytes.get())));
  }
  return read;
}

}  // namespace casbook::python
