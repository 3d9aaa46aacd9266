package casbook;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/** The future of a request that the native client has accepted. */
final class Pending<T> extends CompletableFuture<Outcome<T>> {
  private final Connection connection;
  private final long tag;
  private final boolean isShared;

  /** A shared future is given to the application, and so may have dependent stages. */
  Pending(Connection connection, long tag, boolean isShared) {
    this.connection = connection;
    this.tag = tag;
    this.isShared = isShared;
  }

  /** The native client answers each type of request with the type that its class declares. */
  @SuppressWarnings("unchecked")
  static <T> Outcome<T> cast(Outcome<?> outcome) {
    return (Outcome<T>) outcome;
  }

  boolean isShared() {
    return isShared;
  }

  /** Completes the future. If the application has given it up, a granted lease is released. */
  void deliver(Outcome<?> outcome) {
    if (!super.complete(cast(outcome)) && outcome instanceof Outcome.Paid<?> paid
        && paid.value() instanceof Lease lease) {
      connection.callAsync(Request.releaseLease(lease), null);
    }
  }

  /** Parks until the request has ended. After a cancellation, the client ends it at once. */
  Outcome<T> await() {
    try {
      return get();
    } catch (InterruptedException interrupt) {
      connection.cancel(tag);
      Thread.currentThread().interrupt();
      return join();
    } catch (ExecutionException impossible) {
      throw new AssertionError(impossible);
    }
  }

  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    return cancelRequestIf(super.cancel(mayInterruptIfRunning));
  }

  @Override
  public boolean complete(Outcome<T> substitute) {
    return cancelRequestIf(super.complete(substitute));
  }

  @Override
  public boolean completeExceptionally(Throwable cause) {
    return cancelRequestIf(super.completeExceptionally(cause));
  }

  private boolean cancelRequestIf(boolean isGivenUp) {
    if (isGivenUp) {
      connection.cancel(tag);
    }
    return isGivenUp;
  }
}
