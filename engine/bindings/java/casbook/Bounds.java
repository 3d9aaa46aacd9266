package casbook;

import java.math.BigDecimal;

/** Immutable bounds of an account's available amount, such as {@code Bounds.NONE.minMinor(0)}. */
public final class Bounds {
  /** Has neither a minimum nor a maximum. */
  public static final Bounds NONE = new Bounds(null, null);

  private final Money min;
  private final Money max;

  private Bounds(Money min, Money max) {
    this.min = min;
    this.max = max;
  }

  /** Returns a copy with this minimum in major units. */
  public Bounds min(BigDecimal amount) {
    return new Bounds(Money.of(amount), max);
  }

  /** Returns a copy with this minimum in minor units. */
  public Bounds minMinor(long amount) {
    return new Bounds(Money.ofMinor(amount), max);
  }

  /** Returns a copy with this maximum in major units. */
  public Bounds max(BigDecimal amount) {
    return new Bounds(min, Money.of(amount));
  }

  /** Returns a copy with this maximum in minor units. */
  public Bounds maxMinor(long amount) {
    return new Bounds(min, Money.ofMinor(amount));
  }

  void write(Encoder out) {
    out.optional(min, Money::write).optional(max, Money::write);
  }
}
