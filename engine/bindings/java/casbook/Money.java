package casbook;

import java.math.BigDecimal;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;

/** An amount of a request: `decimal` in major units, or else `minor`. */
record Money(long minor, BigDecimal decimal) {
  // No valid amount comes near these limits. They only bound the cost of spelling a number.
  private static final int BITS_MAX = 4096;
  private static final int PLAIN_SCALE_MAX = 40;

  static Money ofMinor(long amount) {
    return new Money(amount, null);
  }

  static Money of(BigDecimal amount) {
    return new Money(0, Objects.requireNonNull(amount, "amount"));
  }

  static Optional<BigDecimal> toDecimal(OptionalLong minor, int scale) {
    return minor.stream().mapToObj(units -> BigDecimal.valueOf(units, scale)).findAny();
  }

  /** Returns plain digits, or for an absurd number a short text that the client will refuse. */
  private static String spell(BigDecimal amount) {
    if (amount.signum() == 0) {
      return "0";
    }
    if (amount.unscaledValue().bitLength() > BITS_MAX) {
      return "more than 1000 digits";
    }
    BigDecimal brief = amount.scale() > PLAIN_SCALE_MAX ? amount.stripTrailingZeros() : amount;
    boolean isAbsurd = Math.abs((long) brief.scale()) > PLAIN_SCALE_MAX;
    return isAbsurd ? brief.toString() : brief.toPlainString();
  }

  /** Ignores trailing zeros. It cannot compare minor and major units, for lack of the scale. */
  @Override
  public boolean equals(Object other) {
    if (!(other instanceof Money money) || (decimal == null) != (money.decimal == null)) {
      return false;
    }
    return decimal == null ? minor == money.minor : decimal.compareTo(money.decimal) == 0;
  }

  @Override
  public int hashCode() {
    return decimal == null ? Long.hashCode(minor) : decimal.stripTrailingZeros().hashCode();
  }

  @Override
  public String toString() {
    return decimal == null ? minor + " minor" : spell(decimal);
  }

  Optional<BigDecimal> asDecimal() {
    return Optional.ofNullable(decimal);
  }

  OptionalLong asMinor() {
    return decimal == null ? OptionalLong.of(minor) : OptionalLong.empty();
  }

  void write(Encoder out) {
    if (decimal == null) {
      out.flag(false).signed(minor);
    } else {
      out.flag(true).text(spell(decimal), "amount");
    }
  }
}
