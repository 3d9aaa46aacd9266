package casbook;

import java.math.BigDecimal;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The answer to a transfer.
 *
 * @param position identifies the commit, and grows along the log
 * @param replayed whether an earlier attempt has paid, which may be one of the same call
 * @param movedMinor what a balancing payment has moved
 * @param scale the number of decimals of that amount
 */
public record Receipt(long position, Instant time, boolean replayed, OptionalLong movedMinor,
    int scale) {
  /** Returns {@link #movedMinor()} in major units. */
  public Optional<BigDecimal> moved() {
    return Money.toDecimal(movedMinor, scale);
  }

  static Receipt read(Decoder in) {
    return new Receipt(in.number(), in.time(), in.flag(), in.optionalSigned(), in.integer());
  }
}
