package casbook;

import java.util.List;
import java.util.Set;

/** The request of a {@link LeaseLock}. The C++ request of this name documents it. */
final class AcquireLock extends Request<Lease> {
  private final Set<String> names;
  private final long waitMs;
  private final long ttlMs;
  private final String value;
  private final List<Fence> held;

  AcquireLock(Set<String> names, long waitMs, long ttlMs, String value, List<Fence> held) {
    super(AnyRequest.ACQUIRE_LOCK);
    this.names = names;
    this.waitMs = waitMs;
    this.ttlMs = ttlMs;
    this.value = value;
    this.held = held;
  }

  @Override
  void write(Encoder out) {
    out.number(names.size());
    names.forEach(name -> out.text(name, "name"));
    out.signed(ttlMs).signed(waitMs).text(value, "value").list(held, Fence::write);
  }
}
