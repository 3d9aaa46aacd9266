import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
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
import java.util.concurrent.Future;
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
  void forgottenLeaseIsReleased() throws Exception {
    long token = paid(acquire).fence().token();
    Future<Outcome<Lease>> next = client.callAsync(acquire);
    while (!next.isDone()) {
      System.gc();
      Thread.sleep(100);
    }
    assertTrue(next.get().orThrow().fence().token() > token);
  }

  @Test
  void guardedTransferKeepsItsLease() {
    Lease lease = paid(acquire);
    WeakReference<Lease> weak = new WeakReference<>(lease);
    var guarded = topUp(1, 1).guard(lease);
    lease = null;
    System.gc();
    assertNotEquals(null, weak.get());
    paid(guarded);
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
