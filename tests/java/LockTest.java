import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertThrowsExactly;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import casbook.CasbookException;
import casbook.Client;
import casbook.ClientOptions;
import casbook.Code;
import casbook.Fence;
import casbook.Lease;
import casbook.LeaseLock;
import casbook.LeaseLostException;
import casbook.LeaseState;
import casbook.Outcome;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

/** The lock keeps the contract of java.util.concurrent.locks.Lock, and reports a lost lease. */
class LockTest extends BookCase {
  // No test can pass because a lease that was left behind has expired.
  private final LeaseLock lock = client.lock(own).withTtl(LONG_WAIT);

  /** Runs work in a thread of its own. */
  private static final class Worker<T> extends FutureTask<T> {
    final Thread thread = new Thread(this);

    Worker(Callable<T> work) {
      super(work);
      thread.start();
    }

    Worker<T> awaitParked() throws InterruptedException {
      until(() -> thread.getState() == Thread.State.WAITING && !thread.isInterrupted());
      return this;
    }

    Throwable failure() {
      return assertThrows(ExecutionException.class, this::get).getCause();
    }
  }

  @Test
  void guardsPaymentsAndIsReenteredThroughAnyObject() throws Exception {
    client.lock(own).withTtl(LONG_WAIT).withValue("run 17").lock();
    Fence fence = lock.fence();
    assertTrue(lock.tryLock());
    assertEquals(fence, client.lock(own).fence());
    assertEquals(55, lock.lease().remaining().toMinutes(), 5);
    assertTrue(command("lease", "list", "till").contains(" run 17"));
    lock.unlock();
    assertFalse(new Worker<>(() -> lock.tryLock(20, MILLISECONDS)).get());
    paid(topUp(1, 1).guard(fence));
    lock.unlock();
    assertFalse(lock.isHeldByCurrentThread());
    assertInstanceOf(Outcome.Declined.class, client.call(topUp(2, 1).guard(fence)));
    assertTrue(takeTurn() > fence.token());
  }

  @Test
  void belongsToItsThreadAndItsClient() throws Exception {
    assertThrowsExactly(IllegalMonitorStateException.class, lock::unlock);
    lock.lock();
    new Worker<>(() -> {
      assertFalse(lock.isHeldByCurrentThread() || lock.tryLock(Long.MIN_VALUE, DAYS));
      assertThrowsExactly(IllegalMonitorStateException.class, lock::fence);
      return assertThrowsExactly(IllegalMonitorStateException.class, lock::unlock);
    }).get();
    try (Client other = open(new ClientOptions())) {
      assertFalse(other.lock(own).tryLock());
    }
    assertTrue(lock.isHeldByCurrentThread());
  }

  @Test
  void interruptedWaiterKeepsItsPlaceAndItsInterrupt() throws Exception {
    lock.lock();
    Worker<Long> first = new Worker<>(() -> {
      long token = takeTurn();
      assertTrue(Thread.interrupted());
      return token;
    }).awaitParked();
    Worker<Long> second = new Worker<>(this::takeTurn).awaitParked();
    for (int i = 0; i < 3; i++) {
      first.thread.interrupt();
      first.awaitParked();
    }
    lock.unlock();
    assertTrue(takeTurn() > second.get(), "the last holder has overtaken a waiter");
    assertTrue(second.get() > first.get());
  }

  @Test
  void onlyTheInterruptibleMethodsHeedAnEarlierInterrupt() throws Exception {
    Thread.currentThread().interrupt();
    takeTurn();
    until(lock::tryLock);
    assertThrows(InterruptedException.class, lock::lockInterruptibly);
    Thread.currentThread().interrupt();
    assertThrows(InterruptedException.class, () -> lock.tryLock(0, DAYS));
    assertFalse(Thread.interrupted());
    lock.unlock();
    assertFalse(lock.isHeldByCurrentThread());
  }

  @Test
  void interruptEndsAWaitOfAnyLength() throws Exception {
    lock.lock();
    Worker<Boolean> waiter = new Worker<>(() -> lock.tryLock(Long.MAX_VALUE, DAYS)).awaitParked();
    waiter.thread.interrupt();
    assertInstanceOf(InterruptedException.class, waiter.failure());
  }

  @Test
  void interruptThatRacesWithTheGrantLeavesNoLease() throws Exception {
    for (int i = 0; i < 30; i++) {
      lock.lock();
      Worker<Boolean> waiter = new Worker<>(() -> {
        try {
          lock.lockInterruptibly();
          lock.unlock();
        } catch (InterruptedException interrupt) {
          assertFalse(Thread.interrupted());
        }
        return lock.isHeldByCurrentThread();
      }).awaitParked();
      long pauseNs = i * 100_000L;
      new Thread(() -> {
        LockSupport.parkNanos(pauseNs);
        waiter.thread.interrupt();
      }).start();
      lock.unlock();
      assertFalse(waiter.get());
    }
    takeTurn();
  }

  @Test
  void lostLeaseIsReportedByEachUnlockAndIsNotReentered() throws Exception {
    lock.lock();
    lock.lock();
    Fence lost = lock.fence();
    revoke();
    lock.lease().awaitLoss();
    until(() -> lock.lease().state().compareTo(LeaseState.EXPIRED) >= 0);
    assertThrows(LeaseLostException.class, lock::lock);
    assertInstanceOf(Outcome.Declined.class, client.call(topUp(1, 1).guard(lock.fence())));
    assertTrue(new Worker<>(this::takeTurn).get() > lost.token());
    assertThrows(LeaseLostException.class, lock::unlock);
    assertThrows(LeaseLostException.class, lock::unlock);
    assertThrowsExactly(IllegalMonitorStateException.class, lock::unlock);

    lock.lock();
    revoke(); // By URL, the client has probably not noticed this one yet.
    assertThrows(LeaseLostException.class, lock::unlock);
  }

  @Test
  void threadThatKnowsOfItsLossNeedNotUnlock() throws Exception {
    lock.lock();
    lock.lock();
    long lost = lock.fence().token();
    revoke();
    until(() -> !lock.isHeldByCurrentThread());
    assertTrue(lock.tryLock(1, DAYS) && lock.isHeldByCurrentThread());
    assertTrue(lock.fence().token() > lost);
    lock.unlock();
    assertTrue(new Worker<>(this::takeTurn).get() > lost);
    assertThrows(LeaseLostException.class, lock::unlock); // for the outer call
    assertThrowsExactly(IllegalMonitorStateException.class, lock::unlock);
  }

  @Test
  void innerCodeCannotHideTheLossOfAnOuterLock() throws Exception {
    LeaseLock outer = client.lock(own, own + "other").withTtl(LONG_WAIT);
    outer.lock();
    long lost = outer.lease().fences().get(0).token();
    revoke();
    until(() -> outer.lease().state().compareTo(LeaseState.EXPIRED) >= 0);
    assertFalse(lock.isHeldByCurrentThread());
    assertThrows(LeaseLostException.class, lock::lock);
    assertTrue(takeTurn() > lost);
    assertThrows(LeaseLostException.class, outer::unlock);
  }

  @Test
  void lockOfAThreadThatHasEndedIsReleased() throws Exception {
    Lease left = new Worker<>(() -> {
      lock.lock();
      lock.lock();
      return lock.lease();
    }).get();
    assertTrue(takeTurn() > left.fence().token());
    assertEquals(LeaseState.RELEASED, left.state());
  }

  @Test
  void severalNamesAreOneLockInAnyOrder() throws Exception {
    String longName = own + ":" + "n".repeat(200);
    LeaseLock both = client.lock(longName, own).withTtl(LONG_WAIT);
    lock.lock();
    both.lock();
    List<Fence> fences = both.lease().fences();
    assertEquals(lock.fence(), fences.get(0));
    assertEquals(longName, fences.get(1).lease());
    assertThrows(IllegalStateException.class, both::fence);
    lock.unlock();
    paid(topUp(1, 1).guard(both.lease()));
    command("lease", "revoke", "till", longName, "--grace", "0s");
    assertInstanceOf(Outcome.Declined.class, client.call(topUp(2, 1).guard(both.lease())));
    assertTrue(new Worker<>(this::takeTurn).get() > fences.get(0).token());
    assertThrows(LeaseLostException.class, both::unlock);

    List<Worker<Boolean>> workers = new ArrayList<>();
    for (LeaseLock pair : List.of(both, client.lock(List.of(own, longName)), both)) {
      workers.add(new Worker<>(() -> {
        for (int i = 0; i < 10; i++) {
          pair.lock();
          pair.unlock();
        }
        return pair.isHeldByCurrentThread();
      }));
    }
    for (Worker<Boolean> worker : workers) {
      assertFalse(worker.get());
    }
  }

  @Test
  void hungBookDelaysOnlyTheWaitsWithoutATime() throws Exception {
    Worker<Long> patient;
    LeaseLock held = client.lock(own + "held").withTtl(LONG_WAIT);
    held.lock();
    try (Client hasty = open(new ClientOptions().timeout(Duration.ofMillis(1)))) {
      signalDaemon("STOP");
      try {
        Worker<Boolean> timed = new Worker<>(() -> lock.tryLock(10, MILLISECONDS));
        patient = new Worker<>(() -> takeTurn(hasty.lock(own + "other")));
        held.unlock();
        assertFalse(timed.get() || patient.isDone());
      } finally {
        signalDaemon("CONT");
      }
      patient.get();
    }
    takeTurn();
    takeTurn(held);
  }

  @Test
  void fullQueueDoesNotRefuseALock() throws Exception {
    try (Client narrow = open(new ClientOptions().queue(1))) {
      Future<?> filler = narrow.callAsync(followAlice());
      assertTrue(takeTurn(narrow.lock(own)) > 0);
      assertTrue(filler.cancel(true));
    }
  }

  @Test
  void closingEndsTheHolderAndTheWaiters() throws Exception {
    lock.lock();
    Worker<Long> waiter = new Worker<>(this::takeTurn).awaitParked();
    client.close();
    assertFalse(assertInstanceOf(CasbookException.class, waiter.failure()).mustRetry());
    assertThrows(LeaseLostException.class, lock::unlock);
    assertThrows(CasbookException.class, lock::tryLock);
  }

  @Test
  void badArgumentIsThrownAndNotRetried() {
    for (LeaseLock bad : List.of(client.lock(""), lock.withValue("v".repeat(65)))) {
      assertEquals(Code.BAD_ARGUMENT, assertThrows(CasbookException.class, bad::lock).code());
    }
    assertThrows(UnsupportedOperationException.class, lock::newCondition);
  }

  @Test
  void virtualThreadsOfOneCarrierTakeTurns() throws Exception {
    assumeTrue(Runtime.version().feature() >= 21, "virtual threads need Java 21");
    long[] count = {0};
    List<FutureTask<Boolean>> turns = new ArrayList<>();
    for (int i = 0; i < 50; i++) {
      turns.add(new FutureTask<>(() -> {
        lock.lock();
        long seen = count[0];
        boolean isLost = lock.lease().awaitLoss(Duration.ofMillis(1));
        takeTurn();
        count[0] = seen + 1;
        lock.unlock();
        return isLost;
      }));
      startVirtual(turns.get(i));
    }
    for (FutureTask<Boolean> turn : turns) {
      assertFalse(turn.get());
    }
    assertEquals(50, count[0]);
  }

  private long takeTurn() {
    return takeTurn(lock);
  }

  private static long takeTurn(LeaseLock taken) {
    taken.lock();
    try {
      return taken.fence().token();
    } finally {
      taken.unlock();
    }
  }

  private void revoke() throws Exception {
    command("lease", "revoke", "till", own, "--grace", "0s");
  }

  private static void signalDaemon(String signal) throws Exception {
    String line = "kill -" + signal + " " + Long.getLong("daemon");
    assertEquals(0, new ProcessBuilder("sh", "-c", line).start().waitFor());
  }
}
