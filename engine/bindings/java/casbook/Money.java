package casbook;

import java.math.BigDecimal;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;

/** An amount of a request: the text `decimal` in major units, or else `minor`. */
record Money(long minor, String decimal) {
  // No valid amount comes near these limits. They only bound the cost of spelling a number.
  private static final int BITS_MAX = 4096;
  private static final int PLAIN_SCALE_MAX = 40;

  static Money ofMinor(long amount) {
    return new Money(amount, null);
  }

  static Money of(BigDecimal amount) {
    return new Money(0, spell(Objects.requireNonNull(amount, "amount")));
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

  void write(Encoder out) {
    if (decimal == null) {
      out.flag(false).number(minor);
    } else {
      out.flag(true).text(decimal, "amount");
    }
  }
}
