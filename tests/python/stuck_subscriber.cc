// stuck_subscriber DIRECTORY: registers "auditor" in the book "till", and ends without reading.
#include <casbook/book.h>

int main(int count, char** words) {  // NOLINT(bugprone-exception-escape)
  if (count != 2) return 2;
  auto book = casbook::Book::attach("till", words[1]);
  return book && book->follow("auditor", casbook::FullPolicy::refuse_payments) ? 0 : 1;
}
