#include "sim/support/datagram_reader.h"

namespace casbook::test {

void for_each_frame(std::span<const std::byte> datagram,
                    const std::function<void(const transport::Frame&)>& take,
                    const transport::ClusterKey& key) {
  const auto header = transport::decode_header(datagram);
  if (!header || datagram.size() < transport::kHeaderBytes + transport::kSealBytes) return;
  const transport::DatagramKey opener(key, header->cluster, header->sender, header->boot);
  const auto sealed = datagram.subspan(transport::kHeaderBytes);
  std::vector<std::byte> plain(sealed.size() - transport::kSealBytes);
  if (!opener.open(header->cipher, header->seq, datagram.first(transport::kHeaderBytes), sealed,
                   plain.data()))
    return;
  transport::FrameReader frames(plain);
  while (const auto frame = frames.next()) take(*frame);
}

}  // namespace casbook::test
