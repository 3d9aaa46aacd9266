// The arguments of bench_load, each of the form KEY=VALUE. Its functions throw on bad input.
#pragma once

#include <map>
#include <span>
#include <sstream>
#include <stdexcept>
#include <string>

namespace casbook::load {

class Arguments {
 public:
  explicit Arguments(std::span<char*> words) {
    for (const std::string word : words) {
      const size_t sign = word.find('=');
      if (sign == std::string::npos) throw std::runtime_error("expected KEY=VALUE: " + word);
      values_[word.substr(0, sign)] = word.substr(sign + 1);
    }
  }

  std::string take_text(const std::string& key) {
    const auto entry = values_.extract(key);
    if (!entry) throw std::runtime_error("the argument " + key + " is missing");
    return entry.mapped();
  }

  template <class Number>
  Number take_number(const std::string& key, Number fallback) {
    if (!values_.contains(key)) return fallback;
    std::istringstream text(take_text(key));
    Number number{};
    if (text.peek() != '-' && text >> number && text.eof()) return number;
    throw std::runtime_error("the argument " + key + " is not a valid number");
  }

  void reject_rest() const {
    if (!values_.empty()) throw std::runtime_error("unknown argument " + values_.begin()->first);
  }

 private:
  std::map<std::string, std::string> values_;
};

}  // namespace casbook::load
