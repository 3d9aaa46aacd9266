package casbook;

/** The request of {@link Request#listHolds}. */
public final class ListHolds extends Request<HoldList> {
  private final String account;
  private String cursor = "";
  private long count = DEFAULT_COUNT;

  ListHolds(String account) {
    super(AnyRequest.LIST_HOLDS);
    this.account = account;
  }

  /** Continues at {@code next()} of the previous page. */
  public ListHolds cursor(String cursor) {
    this.cursor = cursor;
    return this;
  }

  /** Sets the size of a page, up to 1,000. A page is longer if it would split a commit. */
  public ListHolds count(int count) {
    this.count = Encoder.checkUnsigned(count, "count");
    return this;
  }

  @Override
  void write(Encoder out) {
    out.text(account, "account").text(cursor, "cursor").number(count);
  }
}
