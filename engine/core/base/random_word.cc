#include "base/random_word.h"

#include <cerrno>
#include <cstring>

#include <fcntl.h>
#include <sys/auxv.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/hash.h"

namespace casbook::base {
namespace {

// If /dev/urandom is missing too, this uses the process's AT_RANDOM bytes and the time.
uint64_t random_word_slow() {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  uint64_t words[6] = {0,
                       0,
                       0,
                       static_cast<uint64_t>(now.tv_sec),
                       static_cast<uint64_t>(now.tv_nsec),
                       static_cast<uint64_t>(syscall(SYS_gettid))};
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the kernel hands the address over as a number
  std::memcpy(&words[1], reinterpret_cast<const void*>(getauxval(AT_RANDOM)), 16);
  if (const int fd = open("/dev/urandom", O_RDONLY | O_CLOEXEC); fd >= 0) {
    (void)!read(fd, words, 3 * sizeof words[0]);
    close(fd);
  }
  return hash_bytes(words, sizeof words);
}

#ifdef CASBOOK_INSTRUMENTED
thread_local uint64_t injected_word = 0;
#endif

}  // namespace

#ifdef CASBOOK_INSTRUMENTED
void inject_random_seed(uint64_t seed) { injected_word = seed; }
#endif

uint64_t random_word() {
#ifdef CASBOOK_INSTRUMENTED
  if (injected_word != 0) {
    injected_word = hash_bytes(&injected_word, sizeof injected_word) | 1;
    return injected_word;
  }
#endif
  uint64_t word = 0;
  while (word == 0)
    if (getrandom(&word, sizeof word, 0) < 0 && errno != EINTR) word = random_word_slow();
  return word;
}

}  // namespace casbook::base
