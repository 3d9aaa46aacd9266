package casbook;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Knows which thread holds which locks of a client. Only a thread itself uses its entries, until
 * the collector has seen that it has ended. All methods but the last two work on the caller's.
 */
final class LockHolders {
  /** Java does not announce the end of a thread, so the collector looks this often. */
  static final long CHECK_MS = 200;
  // A thread that never unlocks its lost locks keeps no more of them.
  private static final int LOST_ENTRIES_MAX = 64;

  private final Map<Thread, List<Entry>> entriesOfThreads = new ConcurrentHashMap<>();
  private final Consumer<Lease> release;
  private long checkedNs = System.nanoTime();

  /** One call that has locked. */
  private static final class Entry {
    private final Set<String> names;
    private final Lease lease;
    private boolean isLossKnown;
    private boolean mayBeForgotten; // Its thread has asked whether to unlock it, and will not.

    private Entry(Set<String> names, Lease lease) {
      this.names = names;
      this.lease = lease;
    }

    private boolean overlaps(Set<String> others) {
      return !Collections.disjoint(names, others);
    }
  }

  LockHolders(Consumer<Lease> release) {
    this.release = release;
  }

  /**
   * Returns the fences that an acquisition re-enters. The thread is listed from now on, so the
   * collector watches it once it has delivered the grant. {@link #forgetIfIdle} must follow.
   */
  List<Fence> beginAcquisition(Set<String> names) {
    List<Entry> own =
        entriesOfThreads.computeIfAbsent(Thread.currentThread(), thread -> new ArrayList<>());
    boolean hasMany = own.size() > LOST_ENTRIES_MAX;
    for (Entry entry : List.copyOf(own)) {
      if (hasMany && entry.isLossKnown || entry.mayBeForgotten && entry.overlaps(names)) {
        own.remove(entry);
        release.accept(entry.lease); // The connection keeps each lease until then.
      }
    }
    return own.stream().filter(entry -> !entry.isLossKnown && entry.overlaps(names))
        .flatMap(entry -> entry.lease.fences().stream()).distinct().toList();
  }

  void add(Set<String> names, Lease lease) {
    listOwn().add(new Entry(names, lease));
  }

  void forgetIfIdle() {
    if (listOwn().isEmpty()) {
      entriesOfThreads.remove(Thread.currentThread());
    }
  }

  /** Lets the next acquisition pass over the lost entries. Each unlock still reports them. */
  void noteRefusedReentry(Set<String> names) {
    for (Entry entry : listOwn()) {
      entry.isLossKnown |= entry.overlaps(names) && entry.lease.hasEnded();
    }
  }

  /** Returns whether the lock is held. If not, the thread need not unlock it. */
  boolean reportHeld(Set<String> names) {
    if (findCurrent(names).filter(lease -> !lease.hasEnded()).isPresent()) {
      return true;
    }
    List<Entry> lost = listOwn().stream().filter(entry -> entry.names.equals(names)).toList();
    lost.forEach(entry -> entry.isLossKnown = entry.lease.hasEnded());
    if (!lost.isEmpty()) {
      lost.get(lost.size() - 1).mayBeForgotten = true; // Outer code may still unlock its own.
    }
    return false;
  }

  /** Returns the first entry of the latest grant, which lasts until the last unlock. */
  Optional<Lease> findCurrent(Set<String> names) {
    return listOwn().stream().filter(entry -> entry.names.equals(names)).map(entry -> entry.lease)
        .reduce((first, later) -> first.fences().equals(later.fences()) ? first : later);
  }

  Optional<Lease> removeLast(Set<String> names) {
    List<Entry> own = listOwn();
    for (int i = own.size() - 1; i >= 0; i--) {
      if (own.get(i).names.equals(names)) {
        Lease lease = own.remove(i).lease;
        forgetIfIdle();
        return Optional.of(lease);
      }
    }
    return Optional.empty();
  }

  private List<Entry> listOwn() {
    return entriesOfThreads.getOrDefault(Thread.currentThread(), List.of());
  }

  boolean isEmpty() {
    return entriesOfThreads.isEmpty();
  }

  /** Releases the leases of the threads that have ended. Only the collector calls it. */
  void releaseEnded() {
    if (isEmpty() || System.nanoTime() - checkedNs < TimeUnit.MILLISECONDS.toNanos(CHECK_MS)) {
      return;
    }
    checkedNs = System.nanoTime();
    for (Thread thread : entriesOfThreads.keySet()) {
      if (!thread.isAlive()) {
        // The thread may have removed itself just before it ended.
        Optional.ofNullable(entriesOfThreads.remove(thread)).orElse(List.of())
            .forEach(entry -> release.accept(entry.lease));
      }
    }
  }
}
