package casbook;

import java.lang.ref.Reference;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Owns a native client. One platform thread, the collector, opens it, collects its outcomes and
 * destroys it. That thread never runs the application's code.
 *
 * <p>Any other thread counts itself in `users`, and then uses the address only if `isClosing` is
 * false. The count starts at 1, which is given up after `isClosing` is set. So once the count has
 * reached 0, no other thread uses the address again.
 */
final class Connection {
  private static final long IDLE_WAIT_MS = 3_600_000;
  private static final long FULL_HEAP_PAUSE_MS = 100;
  // The collector and the closer need room for native code, however small -Xss is.
  private static final long STACK_BYTES = 1 << 20;
  private static final Outcome<?> CLOSED = new Outcome.Unresolved<>(
      Failure.of(Code.WAIT_CANCELLED, "the client is closed", false));
  private static final Outcome<?> FULL = new Outcome.Unresolved<>(Failure.of(Code.BACKPRESSURE,
      "the client's queue is full of futures whose dependent stages have not returned", true));
  private static final Outcome<?> FOREIGN_LEASE = new Outcome.Unresolved<>(Failure.of(
      Code.BAD_ARGUMENT, "lease: expected a lease of this client", false));
  private static final Failure INTERRUPTED =
      Failure.of(Code.WAIT_CANCELLED, "the thread was interrupted", true);

  private final NativeClient library;
  private final long address;
  private final AtomicLong lastTag = new AtomicLong();
  private final AtomicInteger users = new AtomicInteger(1);
  private final AtomicBoolean isClosing = new AtomicBoolean();
  private final CompletableFuture<Void> unused = new CompletableFuture<>();
  private final CountDownLatch destroyed = new CountDownLatch(1);
  private final Deliveries deliveries;
  private final LockHolders lockHolders =
      new LockHolders(lease -> submit(Request.releaseLease(lease), null, false));

  // Holds the Pending or the Outcome of a tag, whichever comes first, until the delivery. A
  // request that ends at once therefore needs no entry.
  private final Map<Long, Object> undelivered = new ConcurrentHashMap<>();

  // Keeps the unreleased leases from the garbage collector, whose cleaner would release them.
  private final Set<Lease> leases = ConcurrentHashMap.newKeySet();

  private Connection(NativeLibrary.Opened opened, long queue) {
    library = opened.library();
    address = opened.address();
    deliveries = new Deliveries(queue);
  }

  /** A stack size of 0 selects the JVM's default. */
  static Thread newDaemon(String name, long stackBytes, Runnable work) {
    Thread thread = new Thread(null, work, name, stackBytes, false);
    thread.setDaemon(true);
    return thread;
  }

  static Connection open(String book, Encoder arguments, long queue) {
    CompletableFuture<Connection> opened = new CompletableFuture<>();
    Runnable work = () -> openAndCollect(book, arguments, queue, opened);
    newDaemon("casbook-collector", STACK_BYTES, work).start();
    try {
      Pending.watch(opened).await();
      return opened.get();
    } catch (InterruptedException interrupt) {
      opened.thenAccept(Connection::beginClose);
      Thread.currentThread().interrupt();
      throw new CasbookException(INTERRUPTED);
    } catch (ExecutionException failed) {
      if (failed.getCause() instanceof Error error) {
        throw error;
      }
      throw (RuntimeException) failed.getCause().fillInStackTrace();
    }
  }

  <T> Outcome<T> call(Request<T> request, Long timeoutMs) {
    if (Thread.currentThread().isInterrupted() && request.type() != AnyRequest.RELEASE_LEASE) {
      return isClosing.get() ? Pending.cast(CLOSED) : new Outcome.Unresolved<>(INTERRUPTED);
    }
    return await(submit(request, timeoutMs, false), true);
  }

  <T> Outcome<T> callUninterruptibly(Request<T> request, Long timeoutMs) {
    return await(submit(request, timeoutMs, false), false);
  }

  <T> CompletableFuture<Outcome<T>> callAsync(Request<T> request, Long timeoutMs) {
    return submit(request, timeoutMs, true);
  }

  /** Returns whether the lease was lost, or the client closed, within the time. */
  boolean awaitLoss(Lease lease, long waitNs) throws InterruptedException {
    CompletableFuture<?> lost = submitLossWait(lease);
    try {
      return Pending.watch(lost).await(waitNs, TimeUnit.NANOSECONDS);
    } finally {
      lost.cancel(true);
    }
  }

  Lease keepLease(long leaseAddress, List<Fence> fences) {
    Lease lease = new Lease(this, library, leaseAddress, fences);
    leases.add(lease);
    return lease;
  }

  LockHolders lockHolders() {
    return lockHolders;
  }

  void cancel(long tag) {
    users.incrementAndGet();
    try {
      if (!isClosing.get()) {
        library.cancel(address, tag);
      }
    } finally {
      leave();
    }
  }

  void forget(Long tag) {
    if (undelivered.remove(tag) instanceof Pending<?> pending && pending.isShared()) {
      deliveries.countFinished();
    }
  }

  void close() {
    beginClose();
    try {
      destroyed.await();
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    }
  }

  private static <T> Outcome<T> await(CompletableFuture<Outcome<T>> future, boolean interruptible) {
    return future instanceof Pending<T> pending ? pending.await(interruptible) : future.join();
  }

  private <T> CompletableFuture<Outcome<T>> submit(
      Request<T> request, Long timeoutMs, boolean isShared) {
    Objects.requireNonNull(request, "request");
    Encoder out = new Encoder().optionalSigned(timeoutMs).number(request.type().number);
    request.write(out);
    users.incrementAndGet();
    try {
      if (isClosing.get()) {
        return CompletableFuture.completedFuture(Pending.cast(CLOSED));
      }
      Lease released = request instanceof ReleaseLease release ? release.lease() : null;
      if (released != null && !released.belongsTo(library)) {
        return CompletableFuture.completedFuture(Pending.cast(FOREIGN_LEASE));
      }
      // A lease whose release were refused would be renewed for ever.
      if (isShared && deliveries.isFull() && released == null) {
        return CompletableFuture.completedFuture(Pending.cast(FULL));
      }
      long tag = lastTag.incrementAndGet();
      long lease = released == null ? 0 : released.address();
      byte[] answer = library.submit(address, tag, out.bytes(), out.size(), lease);
      if (released != null) {
        leases.remove(released);
      }
      return toFuture(answer, tag, isShared);
    } finally {
      leave();
      Reference.reachabilityFence(request); // It may own a lease whose address was passed.
    }
  }

  private CompletableFuture<Outcome<Void>> submitLossWait(Lease lease) {
    users.incrementAndGet();
    try {
      if (isClosing.get()) {
        return CompletableFuture.completedFuture(Pending.cast(CLOSED));
      }
      long tag = lastTag.incrementAndGet();
      return toFuture(library.submitLossWait(address, tag, lease.address()), tag, false);
    } finally {
      leave();
      Reference.reachabilityFence(lease);
    }
  }

  private <T> CompletableFuture<Outcome<T>> toFuture(byte[] answer, long tag, boolean isShared) {
    if (answer == null) {
      return expect(tag, isShared);
    }
    return CompletableFuture.completedFuture(Pending.cast(new Decoder(answer).outcome(this)));
  }

  private <T> Pending<T> expect(Long tag, boolean isShared) {
    Pending<T> pending = new Pending<>(this, tag, isShared);
    if (undelivered.putIfAbsent(tag, pending) instanceof Outcome<?> early) {
      pending.accept(early);
      pending.deliver();
    } else if (isShared) {
      deliveries.countExpected();
    }
    return pending;
  }

  private void leave() {
    if (users.decrementAndGet() == 0) {
      unused.complete(null);
    }
  }

  private void beginClose() {
    if (isClosing.getAndSet(true)) {
      return;
    }
    try {
      newDaemon("casbook-closer", STACK_BYTES, this::closeNative).start();
    } catch (OutOfMemoryError noThread) {
      closeNative();
    }
  }

  private void closeNative() {
    try {
      library.close(address);
    } finally {
      leave();
    }
  }

  private static void openAndCollect(
      String book, Encoder arguments, long queue, CompletableFuture<Connection> opened) {
    try {
      opened.complete(new Connection(NativeLibrary.open(book, arguments), queue));
    } catch (RuntimeException | Error failure) {
      opened.completeExceptionally(failure);
      return;
    }
    opened.join().collectUntilClosed();
  }

  private void collectUntilClosed() {
    try {
      while (!isClosing.get()) {
        long idleMs = lockHolders.isEmpty() ? IDLE_WAIT_MS : LockHolders.CHECK_MS;
        collect(deliveries.hasBacklog() ? Deliveries.TICK_MS : idleMs);
        lockHolders.releaseEnded();
      }
      // A closed client no longer waits in collect.
      while (!unused.isDone()) {
        collectAll();
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(Deliveries.TICK_MS));
      }
      collectAll();
    } finally {
      destroy();
    }
  }

  private void collectAll() {
    int count;
    do {
      count = collect(0);
    } while (count > 0);
  }

  private int collect(long waitMs) {
    Decoder in = new Decoder(library.collect(address, waitMs));
    int count = in.integer();
    List<Pending<?>> batch = new ArrayList<>(count);
    try {
      for (int i = 0; i < count; i++) {
        long tag = in.number();
        Outcome<?> outcome = in.outcome(this);
        if (undelivered.putIfAbsent(tag, outcome) instanceof Pending<?> pending) {
          route(pending, outcome, batch);
        }
      }
      in.expectEnd();
    } finally {
      deliveries.add(batch);
    }
    return count;
  }

  private static void route(Pending<?> pending, Outcome<?> outcome, List<Pending<?>> batch) {
    pending.accept(outcome);
    if (pending.isShared()) {
      batch.add(pending);
    } else {
      pending.deliver();
    }
  }

  /** Also runs if the collector fails for lack of memory, so that no caller waits for ever. */
  private void destroy() {
    while (!tryEndRequests()) {
      try {
        Thread.sleep(FULL_HEAP_PAUSE_MS);
      } catch (InterruptedException interrupt) {
        // The requests must end all the same.
      }
    }
    library.destroy(address);
    leases.clear();
    destroyed.countDown();
  }

  private boolean tryEndRequests() {
    try {
      beginClose();
      unused.join();
      List<Pending<?>> batch = new ArrayList<>();
      for (Object half : undelivered.values()) {
        if (half instanceof Pending<?> pending) {
          route(pending, CLOSED, batch);
        }
      }
      deliveries.finish(batch);
      return true;
    } catch (OutOfMemoryError full) {
      return false;
    }
  }
}
