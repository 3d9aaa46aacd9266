#include <casbook/slots.h>

#include <boost/crc.hpp>

#include "base/id_spelling.h"

namespace casbook {

uint32_t slot_of(std::string_view key) {
  const size_t open = key.find('{'), close = key.find('}', open);
  if (close != key.npos && close > open + 1) key = key.substr(open + 1, close - open - 1);
  boost::crc_optimal<16, 0x1021> crc;
  crc.process_bytes(key.data(), key.size());
  return crc.checksum() % kSlotCount;
}

uint32_t slot_of(const AccountId& account) { return slot_of(base::canonical_text(account.value)); }

}  // namespace casbook
