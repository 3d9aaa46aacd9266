package casbook;

import java.math.BigDecimal;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * A debit or credit of a payment.
 *
 * @param scale the number of decimals of the ledger
 * @param refundedMinor the sum of the refunds, which only {@link Request#findPayment} returns
 */
public record PostingView(Side side, String account, String ledger, int scale, long amountMinor,
    OptionalLong refundedMinor) {
  /** Returns {@link #amountMinor()} in major units. */
  public BigDecimal amount() {
    return BigDecimal.valueOf(amountMinor, scale);
  }

  /** Returns {@link #refundedMinor()} in major units. */
  public Optional<BigDecimal> refunded() {
    return Money.toDecimal(refundedMinor, scale);
  }

  static PostingView read(Decoder in) {
    return new PostingView(Side.of(in.number()), in.text(), in.text(), in.integer(), in.signed(),
        in.optionalSigned());
  }
}
