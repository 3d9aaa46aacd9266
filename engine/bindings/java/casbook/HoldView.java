package casbook;

import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * The state of a hold.
 *
 * @param scale the number of decimals of the ledger
 * @param amountMinor the limit for all captures together
 * @param remaining the time to the expiry, unless the hold has ended or never expires
 */
public record HoldView(String id, String account, String ledger, int scale, HoldState state,
    long amountMinor, long capturedMinor, long code, Instant placed, Optional<Instant> ended,
    Optional<Duration> remaining) {
  /** Returns {@link #amountMinor()} in major units. */
  public BigDecimal amount() {
    return BigDecimal.valueOf(amountMinor, scale);
  }

  /** Returns {@link #capturedMinor()} in major units. */
  public BigDecimal captured() {
    return BigDecimal.valueOf(capturedMinor, scale);
  }

  static HoldView read(Decoder in) {
    HoldView view = new HoldView(in.text(), in.text(), in.text(), in.integer(),
        HoldState.of(in.number()), in.signed(), in.signed(), in.number(), in.time(),
        in.timeUnlessZero(), in.optional(from -> Duration.ofMillis(from.signed())));
    in.number(); // placed
    in.number(); // ended
    return view;
  }
}
