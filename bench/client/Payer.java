import casbook.Client;
import casbook.ClientOptions;
import casbook.Level;
import casbook.Outcome;
import casbook.Transfer;
import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Measures the Java library, on a book with the unlimited accounts a0 to a999 in EUR.
 *
 * <pre>
 * Payer BOOK memory COUNT              prints the process's CPU nanoseconds for each payment
 * Payer BOOK durable CALLERS SECONDS   prints the payments a second of independent callers
 * </pre>
 *
 * <p>Both warm the compiler up first, with COUNT more payments or for SECONDS more seconds.
 */
public final class Payer {
  private static final int ROUND_COUNT = 1000;
  private static final String[] ACCOUNTS =
      IntStream.range(0, 1000).mapToObj(n -> "a" + n).toArray(String[]::new);

  private final Client client;
  private final long firstId = ChronoUnit.NANOS.between(Instant.EPOCH, Instant.now());
  private final AtomicLong started = new AtomicLong();

  private Payer(Client client) {
    this.client = client;
  }

  /** Prints one number. */
  public static void main(String[] args) {
    Level level = Level.valueOf(args[1].toUpperCase(Locale.ROOT));
    int count = Integer.parseInt(args[2]);
    try (Client client = Client.open(args[0], new ClientOptions().level(level))) {
      Payer payer = new Payer(client);
      Supplier<Long> measure = level == Level.MEMORY
          ? () -> payer.measureCpuNs(count)
          : () -> payer.measureRate(count, Double.parseDouble(args[3]));
      measure.get();
      System.out.println(measure.get());
    }
  }

  private Transfer nextPayment() {
    long n = started.getAndIncrement();
    return Transfer.payment(Long.toString(firstId + n), "EUR")
        .debitMinor(ACCOUNTS[(int) (n % ACCOUNTS.length)], 1)
        .creditMinor(ACCOUNTS[(int) ((7 * n + 1) % ACCOUNTS.length)], 1);
  }

  private long measureCpuNs(int count) {
    OperatingSystemMXBean system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    long beforeNs = system.getProcessCpuTime();
    // The end of one long loop would discard the code that the warm-up has compiled.
    for (int left = count; left > 0; left -= ROUND_COUNT) {
      payRound(Math.min(left, ROUND_COUNT));
    }
    return (system.getProcessCpuTime() - beforeNs) / count;
  }

  private void payRound(int count) {
    for (int i = 0; i < count; i++) {
      client.call(nextPayment()).orThrow();
    }
  }

  private long measureRate(int callers, double seconds) {
    long before = started.get();
    long startNs = System.nanoTime();
    List<CompletableFuture<Void>> ends =
        Stream.generate(CompletableFuture<Void>::new).limit(callers).toList();
    ends.forEach(end -> payUntil(startNs + (long) (seconds * 1e9), end));
    ends.forEach(CompletableFuture::join);
    return Math.round((started.get() - before) * 1e9 / (System.nanoTime() - startNs));
  }

  private void payUntil(long deadlineNs, CompletableFuture<Void> end) {
    client.callAsync(nextPayment()).thenAccept(outcome -> {
      if (!(outcome instanceof Outcome.Paid)) {
        end.completeExceptionally(new IllegalStateException(outcome.toString()));
      } else if (System.nanoTime() - deadlineNs < 0) {
        payUntil(deadlineNs, end);
      } else {
        end.complete(null);
      }
    });
  }
}
