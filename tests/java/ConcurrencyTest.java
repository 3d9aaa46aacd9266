import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import casbook.Client;
import casbook.ClientOptions;
import casbook.Code;
import casbook.Level;
import casbook.Outcome;
import casbook.PaymentPage;
import casbook.Receipt;
import casbook.Request;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Phaser;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Each outcome reaches its own caller, whatever the other callers do. */
class ConcurrencyTest extends BookCase {
  @Test
  void outcomesReachTheirOwnFutures() throws Exception {
    List<CompletableFuture<Outcome<Receipt>>> futures =
        IntStream.range(0, 2000).parallel().mapToObj(n -> client.callAsync(topUp(n, 1))).toList();
    Map<String, Long> positions = new HashMap<>();
    for (int n = 0; n < futures.size(); n++) {
      positions.put(own + n, futures.get(n).get().orThrow().position());
    }
    String cursor = "";
    do {
      PaymentPage page = paid(Request.readStatement(alice).count(1000).cursor(cursor));
      page.payments().forEach(each -> assertEquals(each.position(), positions.remove(each.id())));
      cursor = page.next();
    } while (!cursor.isEmpty());
    assertEquals(Map.of(), positions);
  }

  @Test
  void stagesMayBlockOnEachOtherAndOnTheClient() throws Exception {
    Phaser together = new Phaser(20);
    Request<PaymentPage> wait = followAlice();
    List<CompletableFuture<Void>> stages = IntStream.range(0, 20)
        .mapToObj(n -> client.callAsync(wait).thenRun(() -> {
          together.arriveAndAwaitAdvance();
          paid(topUp("blocking" + n, 1));
          client.callAsync(topUp("joined" + n, 1)).join().orThrow();
        })).toList();
    paid(topUp("start", 1));
    for (Future<Void> stage : stages) {
      stage.get();
    }
    assertEquals(41, readAlice().availableMinor());
  }

  @Test
  void blockedStagesFillTheQueue() throws Exception {
    CompletableFuture<Void> gate = new CompletableFuture<>();
    List<CompletableFuture<Void>> stages = new ArrayList<>();
    try (Client narrow = open(new ClientOptions().queue(4))) {
      var future = narrow.callAsync(followAlice());
      for (; !future.isDone(); future = narrow.callAsync(followAlice())) {
        stages.add(future.thenRun(gate::join));
        assertTrue(stages.size() <= 20, "each blocked stage takes a thread");
        narrow.call(topUp(stages.size(), 1)).orThrow();
        until(future::isDone);
      }
      expectRetry(Code.BACKPRESSURE, future.get());
      gate.complete(null);
      stages.forEach(CompletableFuture::join);
      until(() -> narrow.callAsync(topUp("last", 1)).join() instanceof Outcome.Paid);
    } finally {
      gate.complete(null);
    }
  }

  @Test
  void chainOfRequestsNeedsOnePlaceInTheQueue() throws Exception {
    try (Client narrow = open(new ClientOptions().queue(1))) {
      CompletableFuture<Receipt> last = CompletableFuture.completedFuture(null);
      for (int n = 0; n < 100; n++) {
        Request<Receipt> next = topUp(n, 1);
        last = last.thenCompose(paid -> narrow.callAsync(next)).thenApply(Outcome::orThrow);
      }
      last.get();
    }
  }

  @Test
  void stageMayCloseTheClient() throws Exception {
    Future<Void> closed = client.callAsync(followAlice()).thenRun(client::close);
    client.callAsync(topUp(1, 1));
    closed.get();
    expectNoRetry(Code.WAIT_CANCELLED, client.call(topUp(2, 1)));
  }

  @Test
  void interruptEndsAWaitAndLaterCalls() throws Exception {
    Request<PaymentPage> wait = followAlice();
    FutureTask<Boolean> task = new FutureTask<>(() -> {
      expectRetry(Code.WAIT_CANCELLED, client.call(wait));
      expectRetry(Code.WAIT_CANCELLED, client.call(topUp(1, 1)));
      return Thread.interrupted();
    });
    Thread caller = new Thread(task);
    caller.start();
    until(() -> caller.getState() == Thread.State.WAITING);
    caller.interrupt();
    assertTrue(task.get());
    assertEquals(0, readAlice().availableMinor());
  }

  @Test
  void abandonedFutureFreesItsPlaceInTheQueue() throws Exception {
    List<Consumer<CompletableFuture<?>>> ways = List.of(future -> future.cancel(false),
        future -> future.orTimeout(1, TimeUnit.MILLISECONDS), future -> future.complete(null));
    try (Client narrow = open(new ClientOptions().queue(1))) {
      for (Consumer<CompletableFuture<?>> abandon : ways) {
        CompletableFuture<?> waiting = narrow.callAsync(followAlice());
        expectRetry(Code.BACKPRESSURE, narrow.call(Request.readAccount(alice)));
        FutureTask<Void> stage = new FutureTask<>(() -> {
          until(() -> narrow.call(Request.readAccount(alice)) instanceof Outcome.Paid);
          return null;
        });
        waiting.whenComplete((outcome, failure) -> stage.run());
        abandon.accept(waiting);
        stage.get();
      }
    }
  }

  @Test
  void waitRunsNoOtherTaskOfItsPool() throws Exception {
    CompletableFuture<Boolean> wasInside = new CompletableFuture<>();
    ForkJoinPool pool = ForkJoinPool.commonPool();
    CountDownLatch hasPaid = new CountDownLatch(1);
    pool.submit(() -> hasPaid.await(1, TimeUnit.MINUTES)); // The other worker must not steal.
    pool.execute(() -> {
      synchronized (this) {
        wasInside.completeAsync(() -> Thread.holdsLock(this));
        open(new ClientOptions()).close();
        paid(topUp(1, 1));
        hasPaid.countDown();
      }
    });
    hasPaid.await();
    assertEquals(false, wasInside.get());
  }

  @Test
  void closeCompletesEveryFuture() {
    Request<PaymentPage> wait = followAlice();
    CompletableFuture<Void> gate = new CompletableFuture<>();
    var futures = Stream.generate(() -> client.callAsync(wait)).limit(100).toList();
    futures.forEach(future -> future.thenRun(gate::join));
    client.close();
    long doneCount = futures.stream().filter(Future::isDone).count();
    gate.complete(null);
    assertEquals(100, doneCount);
  }

  @Test
  void closeMayRaceWithCalls() throws Exception {
    ExecutorService threads = Executors.newCachedThreadPool();
    AtomicInteger sent = new AtomicInteger();
    for (int round = 0; round < 20; round++) {
      Client other = open(new ClientOptions().level(round % 2 == 0 ? Level.MEMORY : Level.DURABLE));
      Future<Outcome<PaymentPage>> waiting = other.callAsync(follow(openIdleAccount()));
      int enough = sent.get() + 10;
      Callable<Outcome<Receipt>> payer = () -> payUntilClosed(other, sent);
      List<Future<Outcome<Receipt>>> callers =
          Stream.generate(() -> threads.submit(payer)).limit(4).toList();
      until(() -> sent.get() > enough);
      threads.execute(other::close);
      other.close();
      for (Future<Outcome<Receipt>> caller : callers) {
        expectNoRetry(Code.WAIT_CANCELLED, caller.get());
      }
      expectNoRetry(Code.WAIT_CANCELLED, waiting.get());
    }
    threads.shutdown();
    client.close();
    until(() -> Thread.getAllStackTraces().keySet().stream()
        .noneMatch(thread -> thread.getName().startsWith("casbook-")));
  }

  /** The JVM of run.py has one carrier thread, so one pinned waiter would stop the payer. */
  @Test
  void waitDoesNotPinAVirtualThread() throws Exception {
    assumeTrue(Runtime.version().feature() >= 21, "virtual threads need Java 21");
    Request<PaymentPage> wait = followAlice();
    FutureTask<PaymentPage> page = new FutureTask<>(() -> paid(wait));
    Thread waiter = startVirtual(page);
    until(() -> waiter.getState() == Thread.State.WAITING);
    startVirtual(() -> {
      open(new ClientOptions()).close();
      paid(topUp(1, 1));
    });
    assertEquals(own + 1, page.get().payments().get(0).id());
  }

  private String openIdleAccount() {
    paid(Request.openAccount(own + "idle", "EUR"));
    return own + "idle";
  }

  private Outcome<Receipt> payUntilClosed(Client other, AtomicInteger sent) {
    Outcome<Receipt> last;
    do {
      other.callAsync(Request.readAccount(alice)).cancel(true);
      last = other.call(topUp(sent.incrementAndGet() % 1000, 1));
    } while (last instanceof Outcome.Paid);
    return last;
  }
}
