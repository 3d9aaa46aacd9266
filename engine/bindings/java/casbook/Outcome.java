package casbook;

/** How a request has ended. */
public sealed interface Outcome<T> {
  /**
   * Returns the value of a paid request.
   *
   * @throws CasbookException if the request is declined or unresolved
   */
  T orThrow();

  /** The request was carried out, at the client's level. A {@code Void} value is null. */
  record Paid<T>(T value) implements Outcome<T> {
    @Override
    public T orThrow() {
      return value;
    }
  }

  /** The request was refused, and has moved no money. */
  record Declined<T>(Failure failure) implements Outcome<T> {
    @Override
    public T orThrow() {
      throw new CasbookException(failure, true);
    }
  }

  /** The request may have taken effect, or may yet. Send it again later, with the same ID. */
  record Unresolved<T>(Failure failure) implements Outcome<T> {
    @Override
    public T orThrow() {
      throw new CasbookException(failure, false);
    }
  }
}
