import casbook.Client;
import casbook.ClientOptions;
import casbook.Code;
import casbook.Outcome;
import casbook.Receipt;
import casbook.Transfer;
import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Map;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/**
 * Sends the card flow of workload.cc through the Java library, with futures.
 *
 * <p>It takes the arguments of {@code bench_load target=client flow=card alone=0} with a window,
 * and has the same input and output. It retries nothing that the client has given up.
 */
public final class CardCaller {
  private static final int FEE_ACCOUNT = 1;
  private static final int EMPTY_ACCOUNT = 2;
  private static final int FIRST_MERCHANT = 3;
  private static final int FIRST_CUSTOMER = 103;
  private static final int FEE_CENTS = 30;
  private static final int HOLDS_PER_REFUSAL = 20;
  private static final int CAPTURES_PER_REFUND = 20;
  private static final int REQUESTS_PER_REPEAT = 100;
  private static final Duration HOLD_TTL = Duration.ofDays(7);
  private static final int BUCKETS_PER_POWER = 64;

  private enum Kind { HOLD, CAPTURE, REFUND }

  private record Order(long number, int from, int to, int cents, boolean isRefunded) {}

  private record Step(Kind kind, Order order, boolean isRepeat) {}

  private final Client client;
  private final Map<String, String> arguments;
  private final int accountCount;
  private final int openHoldsMax;
  private final int dueRefundsMax;

  // The monitor guards all of the following, because futures complete on the client's threads.
  private final SplittableRandom random = new SplittableRandom(1);
  private final Queue<Order> toCapture = new ArrayDeque<>();
  private final Queue<Order> toRefund = new ArrayDeque<>();
  private final Queue<Step> toRepeat = new ArrayDeque<>();
  private final long[] latencies = new long[Long.SIZE * BUCKETS_PER_POWER];
  private long lastOrder = 100_000_000;
  private long openHolds;
  private long dueRefunds;
  private long merchantCents;
  private long doubts;
  private long requestsLeft;
  private long endNs;

  private CardCaller(Client client, Map<String, String> arguments) {
    this.client = client;
    this.arguments = arguments;
    accountCount = readNumber("accounts");
    openHoldsMax = readNumber("open_holds");
    dueRefundsMax = readNumber("refund_age") / CAPTURES_PER_REFUND;
  }

  /** Warms up, waits for a line of input, and prints the figures of one run. */
  public static void main(String[] args) throws IOException {
    Map<String, String> arguments = Arrays.stream(args).map(word -> word.split("=", 2))
        .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
    ClientOptions options = new ClientOptions().directory(Path.of(arguments.get("directory")));
    try (Client client = Client.open(arguments.get("book"), options)) {
      new CardCaller(client, arguments).drive();
    }
  }

  private int readNumber(String key) {
    return Integer.parseInt(arguments.get(key));
  }

  private void drive() throws IOException {
    OperatingSystemMXBean system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    long warmUpCount = run(readNumber("warm_up"), 3600);
    System.out.println("ready");
    System.in.read();
    long startCpuNs = system.getProcessCpuTime();
    long startNs = System.nanoTime();
    long count = run(Long.MAX_VALUE, Double.parseDouble(arguments.get("seconds")));
    System.out.println("{\"requests\": " + count + ", \"warm_up_requests\": " + warmUpCount
        + ", \"seconds\": " + (System.nanoTime() - startNs) / 1e9
        + ", \"caller_cpu_seconds\": " + (system.getProcessCpuTime() - startCpuNs) / 1e9
        + ", \"merchant_cents\": " + merchantCents
        + (doubts > 0 ? ", \"retries after a doubt within the client\": " + doubts : "")
        + ", \"p50_ms\": " + findQuantileMs(0.5) + ", \"p99_ms\": " + findQuantileMs(0.99)
        + ", \"max_ms\": " + findQuantileMs(1) + "}");
    System.in.readAllBytes();
  }

  /** Returns the number of requests. */
  private long run(long count, double seconds) {
    Arrays.fill(latencies, 0);
    doubts = 0;
    requestsLeft = count;
    endNs = System.nanoTime() + (long) (seconds * 1e9);
    CompletableFuture<?>[] ends = new CompletableFuture<?>[readNumber("window")];
    for (int i = 0; i < ends.length; i++) {
      ends[i] = new CompletableFuture<Void>();
      sendNext(ends[i], System.nanoTime());
    }
    CompletableFuture.allOf(ends).join();
    return Arrays.stream(latencies).sum();
  }

  /** Keeps one request open until the run is over, and then completes {@code end}. */
  private void sendNext(CompletableFuture<?> end, long dueNs) {
    Step step = chooseStep(dueNs);
    if (step == null) {
      end.complete(null);
      return;
    }
    client.callAsync(makeTransfer(step)).thenAccept(outcome -> {
      try {
        long nowNs = System.nanoTime();
        takeAnswer(step, outcome, nowNs - dueNs);
        sendNext(end, nowNs);
      } catch (RuntimeException | Error failure) {
        end.completeExceptionally(failure);
      }
    });
  }

  private synchronized Step chooseStep(long nowNs) {
    if (requestsLeft-- <= 0 || nowNs - endNs >= 0) {
      return null;
    }
    if (!toRepeat.isEmpty()) {
      return toRepeat.remove();
    }
    if (!toRefund.isEmpty() && dueRefunds > dueRefundsMax) {
      dueRefunds--;
      return new Step(Kind.REFUND, toRefund.remove(), false);
    }
    if (!toCapture.isEmpty() && openHolds > openHoldsMax) {
      openHolds--;
      dueRefunds += toCapture.element().isRefunded() ? 1 : 0;
      return new Step(Kind.CAPTURE, toCapture.remove(), false);
    }
    return new Step(Kind.HOLD, makeOrder(), false);
  }

  private Order makeOrder() {
    boolean isRefused = random.nextInt(HOLDS_PER_REFUSAL) == 0;
    openHolds += isRefused ? 0 : 1;
    return new Order(++lastOrder,
        isRefused ? EMPTY_ACCOUNT : random.nextInt(FIRST_CUSTOMER, accountCount + 1),
        random.nextInt(FIRST_MERCHANT, FIRST_CUSTOMER), random.nextInt(100, 10_000),
        random.nextInt(CAPTURES_PER_REFUND) == 0);
  }

  private static Transfer makeTransfer(Step step) {
    Order order = step.order();
    String id = "order-" + order.number();
    Transfer transfer = switch (step.kind()) {
      case HOLD -> Transfer.hold(id + "-auth", "EUR", HOLD_TTL)
          .debitMinor("account-" + order.from(), order.cents());
      case CAPTURE -> Transfer.capture(id + "-sale", "EUR", id + "-auth")
          .debitMinor("account-" + order.from(), order.cents())
          .creditMinor("account-" + order.to(), order.cents() - FEE_CENTS)
          .creditMinor("account-" + FEE_ACCOUNT, FEE_CENTS);
      case REFUND -> Transfer.refund(id + "-back", "EUR", id + "-sale");
    };
    return transfer.reference("Invoice 2027/" + order.number());
  }

  private static boolean isRight(Step step, Outcome<Receipt> outcome) {
    if (step.order().from() == EMPTY_ACCOUNT) {
      return outcome instanceof Outcome.Declined<Receipt> declined
          && declined.failure().code() == Code.INSUFFICIENT_AVAILABLE;
    }
    return outcome instanceof Outcome.Paid<Receipt> paid
        && (paid.value().replayed() || !step.isRepeat());
  }

  private synchronized void takeAnswer(Step step, Outcome<Receipt> outcome, long latencyNs) {
    if (!isRight(step, outcome)) {
      throw new IllegalStateException(step + " got the wrong answer: " + outcome);
    }
    int shift = Long.numberOfTrailingZeros(Long.highestOneBit(latencyNs / BUCKETS_PER_POWER | 1));
    latencies[shift * BUCKETS_PER_POWER + (int) (latencyNs >> shift)]++;
    if (step.isRepeat()) {
      return;
    }
    if (random.nextInt(REQUESTS_PER_REPEAT) == 0) {
      toRepeat.add(new Step(step.kind(), step.order(), true));
    }
    if (outcome instanceof Outcome.Paid<Receipt> paid) {
      doubts += paid.value().replayed() ? 1 : 0;
      notePaid(step.kind(), step.order());
    }
  }

  private void notePaid(Kind kind, Order order) {
    if (kind == Kind.HOLD) {
      toCapture.add(order);
      return;
    }
    if (kind == Kind.CAPTURE && order.isRefunded()) {
      toRefund.add(order);
    }
    if (order.to() == FIRST_MERCHANT) {
      merchantCents += (kind == Kind.CAPTURE ? 1 : -1) * (order.cents() - FEE_CENTS);
    }
  }

  /** Returns the upper end of a bucket, like the histogram of the C++ driver. */
  private double findQuantileMs(double share) {
    long left = (long) (share * (Arrays.stream(latencies).sum() - 1)) + 1;
    int bucket = 0;
    while (bucket < latencies.length - 1 && left > latencies[bucket]) {
      left -= latencies[bucket++];
    }
    int shift = Math.max(0, bucket / BUCKETS_PER_POWER - 1);
    return Math.scalb(bucket - shift * BUCKETS_PER_POWER + 1.0, shift) / 1e6;
  }
}
