package casbook;

import java.math.BigDecimal;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;

/** A posting of a {@link Transfer}. Its amount is present in the form in which it was given. */
public final class Leg {
  private final Side side;
  private final String account;
  private final Money amount;
  private final String ledger;

  Leg(Side side, String account, Money amount, String ledger) {
    this.side = Objects.requireNonNull(side, "side");
    this.account = account;
    this.amount = amount;
    this.ledger = ledger;
  }

  /** Returns whether it is a debit or a credit. */
  public Side side() {
    return side;
  }

  /** Returns the account's ID. */
  public String account() {
    return account;
  }

  /** Returns the amount if it was given in major units. */
  public Optional<BigDecimal> amount() {
    return amount.asDecimal();
  }

  /** Returns the amount if it was given in minor units. */
  public OptionalLong amountMinor() {
    return amount.asMinor();
  }

  /** Returns the posting's own ledger, or "" for the transfer's ledger. */
  public String ledger() {
    return ledger;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Leg leg && side == leg.side && Objects.equals(account, leg.account)
        && amount.equals(leg.amount) && Objects.equals(ledger, leg.ledger);
  }

  @Override
  public int hashCode() {
    return Objects.hash(side, account, amount, ledger);
  }

  @Override
  public String toString() {
    return side + " " + account + " " + amount + ("".equals(ledger) ? "" : " " + ledger);
  }

  void write(Encoder out) {
    out.number(side.number).text(account, "account");
    amount.write(out);
    out.text(ledger, "ledger");
  }
}
