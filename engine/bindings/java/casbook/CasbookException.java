package casbook;

/** Thrown by {@link Outcome#orThrow}, and when a client cannot be opened. */
public final class CasbookException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final Code code;
  private final boolean isDeclined;
  private final boolean mustRetry;

  /** Describes a failure to open a client. */
  CasbookException(Failure failure) {
    this(failure, false, false);
  }

  CasbookException(Failure failure, boolean isDeclined, boolean mustRetry) {
    super(failure.message());
    this.code = failure.code();
    this.isDeclined = isDeclined;
    this.mustRetry = mustRetry;
  }

  /** Returns the cause. */
  public Code code() {
    return code;
  }

  /** Returns whether the request was declined. Otherwise it may have taken effect, or may yet. */
  public boolean isDeclined() {
    return isDeclined;
  }

  /** Returns {@link Outcome#mustRetry} of the request, or false if a client could not be opened. */
  public boolean mustRetry() {
    return mustRetry;
  }
}
