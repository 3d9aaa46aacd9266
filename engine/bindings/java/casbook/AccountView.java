package casbook;

import java.math.BigDecimal;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The balances and properties of an account.
 *
 * @param scale the number of decimals of the ledger
 * @param availableMinor the balance without the held amount
 * @param heldMinor what the open holds keep back
 */
public record AccountView(String id, String ledger, int scale, long availableMinor, long heldMinor,
    OptionalLong minMinor, OptionalLong maxMinor, long code, Frozen frozen, boolean closed,
    Instant opened) {
  /** Returns {@link #availableMinor()} in major units. */
  public BigDecimal available() {
    return BigDecimal.valueOf(availableMinor, scale);
  }

  /** Returns {@link #heldMinor()} in major units. */
  public BigDecimal held() {
    return BigDecimal.valueOf(heldMinor, scale);
  }

  /** Returns {@link #minMinor()} in major units. */
  public Optional<BigDecimal> min() {
    return Money.toDecimal(minMinor, scale);
  }

  /** Returns {@link #maxMinor()} in major units. */
  public Optional<BigDecimal> max() {
    return Money.toDecimal(maxMinor, scale);
  }

  static AccountView read(Decoder in) {
    AccountView view = new AccountView(in.text(), in.text(), in.integer(), in.signed(), in.signed(),
        in.optionalSigned(), in.optionalSigned(), in.number(), Frozen.of(in.number()), in.flag(),
        in.time());
    in.number(); // position
    return view;
  }
}
