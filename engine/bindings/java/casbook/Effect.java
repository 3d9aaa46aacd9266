package casbook;

import java.math.BigDecimal;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * What a payment has done to one account, and the account's balances afterwards.
 *
 * @param scale the number of decimals of the ledger
 * @param changeMinor the change of the available amount
 * @param heldMinor the held amount, unless the host cannot read it
 */
public record Effect(String account, int scale, long changeMinor, long heldChangeMinor,
    long availableMinor, OptionalLong heldMinor) {
  /** Returns {@link #changeMinor()} in major units. */
  public BigDecimal change() {
    return BigDecimal.valueOf(changeMinor, scale);
  }

  /** Returns {@link #heldChangeMinor()} in major units. */
  public BigDecimal heldChange() {
    return BigDecimal.valueOf(heldChangeMinor, scale);
  }

  /** Returns {@link #availableMinor()} in major units. */
  public BigDecimal available() {
    return BigDecimal.valueOf(availableMinor, scale);
  }

  /** Returns {@link #heldMinor()} in major units. */
  public Optional<BigDecimal> held() {
    return Money.toDecimal(heldMinor, scale);
  }

  static Effect read(Decoder in) {
    return new Effect(in.text(), in.integer(), in.signed(), in.signed(), in.signed(),
        in.optionalSigned());
  }
}
