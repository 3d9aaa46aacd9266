import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import casbook.CasbookException;
import casbook.Code;
import casbook.Lease;
import casbook.LeaseState;
import casbook.Outcome;
import casbook.Request;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

/** A lease guards payments, and is never left without an owner. */
class LeaseTest extends BookCase {
  private final Request<Lease> acquire =
      Request.acquireLease(own).ttl(LONG_WAIT).waitUpTo(LONG_WAIT);

  @Test
  void guardsPaymentsUntilItIsClosed() {
    Lease lease = paid(acquire);
    try (lease) {
      assertEquals(LeaseState.HELD, lease.state());
      assertEquals(55, lease.remaining().toMinutes(), 5);
      expectDeclined(Code.LEASE_HELD, client.call(Request.acquireLease(own)));
      paid(topUp(1, 1).guard(lease));
    }
    lease.close();
    assertEquals(LeaseState.RELEASED, lease.state());
    assertThrows(CasbookException.class, () -> paid(topUp(2, 1).guard(lease)));
    assertEquals(1, readAlice().availableMinor());
  }

  @Test
  void interruptedThreadStillReleases() {
    Lease lease = paid(acquire);
    Thread.currentThread().interrupt();
    lease.close();
    assertTrue(Thread.interrupted());
    assertTrue(paid(acquire).fence().token() > lease.fence().token());
  }

  @Test
  void grantThatArrivesLateIsReleased() {
    Lease first = paid(acquire);
    // This completes the future without cancelling its request, so the grant is always late.
    client.callAsync(acquire).obtrudeValue(null);
    first.close();
    assertEquals(LeaseState.HELD, paid(acquire).state());
  }

  @Test
  void cancellationMayRaceWithTheGrant() {
    for (int i = 0; i < 50; i++) {
      CompletableFuture<Outcome<Lease>> grant = client.callAsync(acquire);
      LockSupport.parkNanos(i * 40_000L);
      if (!grant.cancel(true)) {
        grant.join().orThrow().close();
      }
    }
    assertEquals(LeaseState.HELD, paid(acquire).state());
  }

  @Test
  void clientKeepsALeaseExactlyUntilItIsReleased() throws Exception {
    WeakReference<Lease> weak = new WeakReference<>(paid(acquire));
    System.gc();
    assertNotNull(weak.get());
    expectDeclined(Code.LEASE_HELD, client.call(Request.acquireLease(own)));
    paid(Request.releaseLease(weak.get()));
    until(() -> {
      System.gc();
      return weak.get() == null;
    });
  }

  @Test
  void ownerReentersUntilItHasClosedEachEntry() throws Exception {
    Request<Lease> owned = Request.acquireLease(own).owner("order-1").value("f\u00fcr 17");
    Lease outer = paid(owned);
    Lease inner = paid(owned);
    assertEquals(outer.fence(), inner.fence());
    assertTrue(command("lease", "list", "till", "--json").contains(" f\u00fcr 17"));
    inner.close();
    inner.close();
    expectDeclined(Code.LEASE_HELD, client.call(Request.acquireLease(own).owner("order-2")));
    paid(topUp(1, 1).guard(outer));
    outer.close();
    paid(Request.acquireLease(own));
  }

  @Test
  void waitForLossEndsAtItsTimeAtAnInterruptAndAtAClose() throws Exception {
    Lease lease = paid(acquire);
    assertFalse(lease.awaitLoss(Duration.ZERO) || lease.awaitLoss(Duration.ofMillis(10)));
    Thread.currentThread().interrupt();
    assertThrows(InterruptedException.class, lease::awaitLoss);
    FutureTask<Boolean> loss = new FutureTask<>(() -> lease.awaitLoss(LONG_WAIT));
    Thread watcher = new Thread(loss);
    watcher.start();
    until(() -> watcher.getState() == Thread.State.TIMED_WAITING);
    client.close();
    assertTrue(loss.get() && lease.awaitLoss(Duration.ZERO));
  }

  @Test
  void retryMayGuardWithANewLease() {
    var transfer = topUp(1, 1);
    try (Lease first = paid(acquire)) {
      transfer.guard(first);
    }
    paid(transfer.guard(paid(acquire)));
    assertEquals(1, readAlice().availableMinor());
  }

  @Test
  void outlivesItsClient() {
    Lease lease = paid(acquire);
    client.close();
    lease.close();
    assertNotEquals(LeaseState.HELD, lease.state());
    assertEquals(Duration.ZERO, lease.remaining());
  }
}
