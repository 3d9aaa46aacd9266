package casbook;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;

/** The future of a request that the native client has accepted. */
final class Pending<T> extends CompletableFuture<Outcome<T>> {
  private final Connection connection;
  private final Long tag;
  private final boolean isShared;
  private Outcome<T> outcome;
  private volatile boolean isGivenUp;

  /** A shared future is given to the application, and so may have dependent stages. */
  Pending(Connection connection, Long tag, boolean isShared) {
    this.connection = connection;
    this.tag = tag;
    this.isShared = isShared;
  }

  /** The native client answers each type of request with the type that its class declares. */
  @SuppressWarnings("unchecked")
  static <T> Outcome<T> cast(Outcome<?> outcome) {
    return (Outcome<T>) outcome;
  }

  /**
   * Returns a latch that opens when the future is done. In a ForkJoinPool, get() and join() would
   * run other tasks while they wait, and those would find the caller's monitors and locks held.
   */
  static CountDownLatch watch(CompletableFuture<?> future) {
    CountDownLatch done = new CountDownLatch(1);
    future.handle((value, failure) -> {
      done.countDown();
      return null;
    });
    return done;
  }

  boolean isShared() {
    return isShared;
  }

  /** Stores the outcome for {@link #deliver}, unless there already is one. */
  void accept(Outcome<?> ended) {
    if (outcome == null) {
      outcome = cast(ended);
    }
  }

  /**
   * Completes the future. If the application has given it up, a granted lease is released. Only a
   * closed client delivers a second time.
   */
  void deliver() {
    assert outcome != null;
    boolean isTaken = !isGivenUp && super.complete(outcome);
    if (!isTaken && outcome instanceof Outcome.Paid<T> paid && paid.value() instanceof Lease held) {
      connection.callAsync(Request.releaseLease(held), null);
    }
    connection.forget(tag);
  }

  /** Parks until the request has ended. After a cancellation, the client ends it at once. */
  Outcome<T> await(boolean isInterruptible) {
    CountDownLatch done = watch(this);
    boolean wasInterrupted = false;
    while (!isDone()) {
      try {
        done.await();
      } catch (InterruptedException interrupt) {
        wasInterrupted = true;
        if (isInterruptible) {
          connection.cancel(tag);
        }
      }
    }
    if (wasInterrupted) {
      Thread.currentThread().interrupt();
    }
    return join();
  }

  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    giveUp();
    return super.cancel(mayInterruptIfRunning);
  }

  @Override
  public boolean complete(Outcome<T> substitute) {
    giveUp();
    return super.complete(substitute);
  }

  @Override
  public boolean completeExceptionally(Throwable cause) {
    Objects.requireNonNull(cause, "cause");
    giveUp();
    return super.completeExceptionally(cause);
  }

  /** Comes before the completion, because that runs the dependent stages, which may block. */
  private void giveUp() {
    if (!isDone()) {
      isGivenUp = true;
      connection.cancel(tag);
    }
  }
}
