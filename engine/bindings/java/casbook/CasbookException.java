package casbook;

/** Thrown by {@link Outcome#orThrow}, and when a client cannot be opened. */
public final class CasbookException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final Code code;
  private final boolean isDeclined;

  CasbookException(Failure failure, boolean isDeclined) {
    super(failure.message());
    this.code = failure.code();
    this.isDeclined = isDeclined;
  }

  /** Returns the cause. */
  public Code code() {
    return code;
  }

  /** Returns whether the request was declined. Otherwise it may have taken effect, or may yet. */
  public boolean isDeclined() {
    return isDeclined;
  }
}
