package casbook;

/**
 * Names one grant of a lease.
 *
 * @param lease the name of the lease
 * @param token the fencing token, which grows with each grant
 * @param epoch the number by which tokens compare first in a sharded deployment
 */
public record Fence(String lease, long token, long epoch) {
  static Fence read(Decoder in) {
    return new Fence(in.text(), in.number(), in.number());
  }

  void write(Encoder out) {
    out.text(lease, "lease").number(token).number(Encoder.checkUnsigned(epoch, "epoch"));
  }
}
