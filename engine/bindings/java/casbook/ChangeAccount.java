package casbook;

import java.util.Objects;

/** The request of {@link Request#changeAccount}. */
public final class ChangeAccount extends Request<Void> {
  private final String account;
  private Bounds bounds;
  private Long code;
  private Integer frozen;

  ChangeAccount(String account) {
    super(AnyRequest.CHANGE_ACCOUNT);
    this.account = account;
  }

  /** Replaces both bounds. */
  public ChangeAccount bounds(Bounds bounds) {
    this.bounds = Objects.requireNonNull(bounds, "bounds");
    return this;
  }

  /** Sets the application's own category, from 0 to 4,294,967,295. */
  public ChangeAccount code(long code) {
    this.code = Encoder.checkUnsigned(code, "code");
    return this;
  }

  /** Sets which postings the account refuses. */
  public ChangeAccount frozen(Frozen frozen) {
    this.frozen = Objects.requireNonNull(frozen, "frozen").number;
    return this;
  }

  @Override
  void write(Encoder out) {
    out.text(account, "account").optional(bounds, Bounds::write).optional(code).optional(frozen);
  }
}
