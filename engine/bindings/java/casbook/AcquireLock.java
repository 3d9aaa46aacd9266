package casbook;

import java.util.List;
import java.util.Set;

/** The request of a {@link LeaseLock}. The C++ request of this name documents it. */
final class AcquireLock extends Request<Lease> {
  private final Set<String> names;
  private final long waitMs;
  private final Long ttlMs;
  private final String value;
  private final List<Fence> held;

  AcquireLock(Set<String> names, long waitMs, Long ttlMs, String value, List<Fence> held) {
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
    out.number(waitMs).text(value, "value").number(held.size());
    held.forEach(one -> out.text(one.lease(), "held").number(one.token()).number(one.epoch()));
    out.optional(ttlMs);
  }
}
