// The output of bench_speed: one line of JSON for each turn of each subject.
#pragma once

#include <cmath>
#include <cstdio>
#include <initializer_list>
#include <string>

#include "base/assert.h"

namespace casbook::bench {

struct Figure {
  const char* name;
  double value;
};

// Precondition: no name needs escaping in JSON, and every value is finite.
inline void print_sample(const std::string& subject, std::initializer_list<Figure> figures) {
  CASBOOK_ASSERT(subject.find_first_of("\"\\") == std::string::npos);
  std::printf("{\"subject\": \"%s\"", subject.c_str());
  for (const Figure& figure : figures) {
    CASBOOK_ASSERT(std::isfinite(figure.value));
    std::printf(", \"%s\": %.7g", figure.name, figure.value);
  }
  std::printf("}\n");
  std::fflush(stdout);  // or a child process would print it again
}

// Reports that a subject has no figures. The report shows `reason` in their place.
inline void print_missing(const std::string& subject, const std::string& reason) {
  CASBOOK_ASSERT((subject + reason).find_first_of("\"\\") == std::string::npos);
  std::printf("{\"subject\": \"%s\", \"missing\": \"%s\"}\n", subject.c_str(), reason.c_str());
  std::fflush(stdout);
}

}  // namespace casbook::bench
