// stuck_subscriber DIRECTORY [BOOK]: registers "auditor" in BOOK or "till", and ends without
// reading.
#include <casbook/book.h>

int main(int count, char** words) {  // NOLINT(bugprone-exception-escape)
  if (count != 2 && count != 3) return 2;
  auto book = casbook::Book::attach(count == 3 ? words[2] : "till", words[1]);
  return book && book->follow("auditor", casbook::FullPolicy::refuse_payments) ? 0 : 1;
}
