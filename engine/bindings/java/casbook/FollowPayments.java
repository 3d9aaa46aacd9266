package casbook;

import java.time.Duration;
import java.util.List;
import java.util.Objects;

/** The request of {@link Request#followPayments}. */
public final class FollowPayments extends Request<PaymentPage> {
  private final String cursor;
  private List<String> accounts = List.of();
  private long waitMs;
  private long count = DEFAULT_COUNT;

  FollowPayments(String cursor) {
    super(AnyRequest.FOLLOW_PAYMENTS);
    this.cursor = cursor;
  }

  /** Follows up to 256 accounts and their balances. An empty list selects all payments. */
  public FollowPayments accounts(List<String> accounts) {
    this.accounts = List.copyOf(Objects.requireNonNull(accounts, "accounts"));
    return this;
  }

  /** Waits this long for a payment before it returns an empty page. */
  public FollowPayments waitUpTo(Duration wait) {
    waitMs = Encoder.toMillis(wait, "wait");
    return this;
  }

  /** Sets the size of a page, up to 1,000. A page is longer if it would split a commit. */
  public FollowPayments count(int count) {
    this.count = Encoder.checkUnsigned(count, "count");
    return this;
  }

  @Override
  void write(Encoder out) {
    out.text(cursor, "cursor").list(accounts, (account, to) -> to.text(account, "account"));
    out.signed(waitMs).number(count);
  }
}
