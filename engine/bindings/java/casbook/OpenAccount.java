package casbook;

import java.util.Objects;

/** The request of {@link Request#openAccount}. */
public final class OpenAccount extends Request<Void> {
  private final String account;
  private final String ledger;
  private Bounds bounds = Bounds.NONE.minMinor(0);
  private long code;

  OpenAccount(String account, String ledger) {
    super(AnyRequest.OPEN_ACCOUNT);
    this.account = account;
    this.ledger = ledger;
  }

  /** Sets both bounds. By default, the account cannot be overdrawn. */
  public OpenAccount bounds(Bounds bounds) {
    this.bounds = Objects.requireNonNull(bounds, "bounds");
    return this;
  }

  /** Sets the application's own category, from 0 to 4,294,967,295. */
  public OpenAccount code(long code) {
    this.code = Encoder.checkUnsigned(code, "code");
    return this;
  }

  @Override
  void write(Encoder out) {
    out.text(account, "account").text(ledger, "ledger");
    bounds.write(out);
    out.number(code);
  }
}
