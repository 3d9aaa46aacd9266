package casbook;

/** How a request has ended. */
public sealed interface Outcome<T> {
  /**
   * Returns the value of a paid request.
   *
   * @throws CasbookException if the request is declined or unresolved
   */
  T orThrow();

  /**
   * Returns whether to send the request again later, with the same ID. An unresolved request for
   * which this is false needs a person or another client, as after a conflict or a close.
   */
  default boolean mustRetry() {
    return this instanceof Unresolved<T> unresolved && unresolved.failure().mustRetry();
  }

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
      throw new CasbookException(failure, true, false);
    }
  }

  /** The request may have taken effect, or may yet. See {@link #mustRetry}. */
  record Unresolved<T>(Failure failure) implements Outcome<T> {
    @Override
    public T orThrow() {
      throw new CasbookException(failure, false, mustRetry());
    }
  }
}
