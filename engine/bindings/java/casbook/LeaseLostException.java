package casbook;

import java.util.Locale;

/**
 * Thrown by a {@link LeaseLock} whose lease has ended while a thread held the lock. Guarded
 * payments are safe, but other work may have overlapped with that of the next holder.
 */
public final class LeaseLostException extends IllegalMonitorStateException {
  private static final long serialVersionUID = 1;

  LeaseLostException(Lease lease) {
    this("the lease " + String.join(", ", lease.fences().stream().map(Fence::lease).toList())
        + " ended while it was locked: " + lease.state().name().toLowerCase(Locale.ROOT));
  }

  LeaseLostException(String message) {
    super(message);
  }
}
