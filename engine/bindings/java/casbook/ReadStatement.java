package casbook;

import java.time.Instant;

/** The request of {@link Request#readStatement}. */
public final class ReadStatement extends Request<PaymentPage> {
  private final String account;
  private String cursor = "";
  private long count = DEFAULT_COUNT;
  private long fromMs;
  private long toMs;
  private boolean newestFirst;

  ReadStatement(String account) {
    super(AnyRequest.READ_STATEMENT);
    this.account = account;
  }

  /** Continues at {@code next()} of the previous page. */
  public ReadStatement cursor(String cursor) {
    this.cursor = cursor;
    return this;
  }

  /** Sets the size of a page, up to 1,000. A page is longer if it would split a commit. */
  public ReadStatement count(int count) {
    this.count = Encoder.checkUnsigned(count, "count");
    return this;
  }

  /** Leaves out the payments before this time. */
  public ReadStatement from(Instant time) {
    fromMs = Encoder.toMillis(time, "from");
    return this;
  }

  /** Leaves out the payments at and after this time. The epoch itself sets no bound. */
  public ReadStatement to(Instant time) {
    toMs = Encoder.toMillis(time, "to");
    return this;
  }

  /** Begins with the latest payment. */
  public ReadStatement newestFirst() {
    newestFirst = true;
    return this;
  }

  @Override
  void write(Encoder out) {
    out.text(account, "account").text(cursor, "cursor").number(count);
    out.signed(fromMs).signed(toMs).flag(newestFirst);
  }
}
