package casbook;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * A thread-safe client that is durable by default and retries by itself. One is enough for a whole
 * process. None of its waits pins a virtual thread.
 *
 * <pre>{@code
 * try (Client shop = Client.open("shop")) {
 *   Outcome<Receipt> outcome = shop.call(
 *       Transfer.payment("order-2", "EUR").debitMinor("alice", 250).creditMinor("shop", 250));
 * }
 * }</pre>
 *
 * <p>Requests that are under way together can take effect in any order.
 */
public final class Client implements AutoCloseable {
  private final Connection connection;

  private Client(Connection connection) {
    this.connection = connection;
  }

  /** Calls {@link #open(String, ClientOptions)} with the default options. */
  public static Client open(String book) {
    return open(book, new ClientOptions());
  }

  /**
   * Opens a book of this host by its name, or any book by the URL of its gateways.
   *
   * @throws CasbookException if the book cannot be opened, or the wait is interrupted
   * @throws UnsatisfiedLinkError if neither the jar nor the host has a library for this machine
   */
  public static Client open(String book, ClientOptions options) {
    Encoder out = new Encoder().text(book, "book");
    Objects.requireNonNull(options, "options").write(out);
    return new Client(Connection.open(book, out, options.queue()));
  }

  /**
   * Waits until the request has ended. An interrupt ends it as unresolved with {@link
   * Code#WAIT_CANCELLED}, unless it already has an outcome. The thread stays interrupted.
   */
  public <T> Outcome<T> call(Request<T> request) {
    return connection.call(request, null);
  }

  /** Works like {@link #call(Request)}, and overrides {@link ClientOptions#timeout}. */
  public <T> Outcome<T> call(Request<T> request, Duration timeout) {
    return connection.call(request, Encoder.toMillis(timeout, "timeout"));
  }

  /**
   * Starts a request without waiting. The client completes the future with an outcome, and never
   * with an exception. A dependent stage may call the client. While it blocks, it takes a thread
   * and a place in {@link ClientOptions#queue(int) the queue}, and delays other futures. So give
   * slow stages an executor.
   *
   * <p>If you cancel or complete this future, as {@code orTimeout} does, the request is cancelled.
   * A payment may then still take effect, and a lease that arrives late is released. Cancelling a
   * dependent stage does not cancel the request, so its lease would stay held.
   */
  public <T> CompletableFuture<Outcome<T>> callAsync(Request<T> request) {
    return connection.callAsync(request, null);
  }

  /** Works like {@link #callAsync(Request)}, and overrides {@link ClientOptions#timeout}. */
  public <T> CompletableFuture<Outcome<T>> callAsync(Request<T> request, Duration timeout) {
    return connection.callAsync(request, Encoder.toMillis(timeout, "timeout"));
  }

  /** Returns the lock of the lease with this name. It does not lock it. */
  public LeaseLock lock(String name) {
    return lock(List.of(Objects.requireNonNull(name, "name")));
  }

  /** Works like {@link #lock(Collection)}. */
  public LeaseLock lock(String name, String... moreNames) {
    List<String> names = new ArrayList<>(List.of(moreNames));
    names.add(name);
    return lock(names);
  }

  /**
   * Returns one lock on up to 16 names. It takes them in sorted order, so locks with names in
   * common cannot deadlock.
   */
  public LeaseLock lock(Collection<String> names) {
    return new LeaseLock(connection, Set.copyOf(names), null, "");
  }

  /**
   * Ends all open and later requests as unresolved, and releases the leases. It can wait for a few
   * seconds if the book does not respond. After an interrupt, the work continues in the background.
   * Otherwise all futures are complete when it returns, but their stages may still be running.
   */
  @Override
  public void close() {
    connection.close();
  }
}
