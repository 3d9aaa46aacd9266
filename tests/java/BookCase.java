import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import casbook.AccountView;
import casbook.Bounds;
import casbook.CasbookException;
import casbook.Client;
import casbook.ClientOptions;
import casbook.Code;
import casbook.Failure;
import casbook.Outcome;
import casbook.PaymentPage;
import casbook.Request;
import casbook.Transfer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;

/** Gives each test a client and its own names in the book that run.py serves. */
@Timeout(60)
abstract class BookCase {
  static final Duration LONG_WAIT = Duration.ofHours(1);

  private static final AtomicInteger TESTS = new AtomicInteger();

  final String own = "t" + TESTS.incrementAndGet() + "-";
  final String bank = own + "bank";
  final String alice = own + "alice";
  final Client client = open(new ClientOptions());

  static Client open(ClientOptions options) {
    Path directory = Path.of(System.getProperty("directory"));
    return Client.open(System.getProperty("book"), options.directory(directory));
  }

  static Failure expectDeclined(Code code, Outcome<?> outcome) {
    Failure failure = assertInstanceOf(Outcome.Declined.class, outcome, "" + outcome).failure();
    assertEquals(code, failure.code(), failure.message());
    assertTrue(assertThrows(CasbookException.class, outcome::orThrow).isDeclined());
    expectMustRetry(false, outcome);
    return failure;
  }

  static void expectRetry(Code code, Outcome<?> outcome) {
    expectUnresolved(code, outcome);
    expectMustRetry(true, outcome);
  }

  static void expectNoRetry(Code code, Outcome<?> outcome) {
    expectUnresolved(code, outcome);
    expectMustRetry(false, outcome);
  }

  private static void expectMustRetry(boolean expected, Outcome<?> outcome) {
    assertEquals(expected, outcome.mustRetry(), "" + outcome);
    assertEquals(expected, assertThrows(CasbookException.class, outcome::orThrow).mustRetry());
  }

  private static void expectUnresolved(Code code, Outcome<?> outcome) {
    Failure failure = assertInstanceOf(Outcome.Unresolved.class, outcome, "" + outcome).failure();
    assertEquals(code, failure.code(), failure.message());
    assertFalse(assertThrows(CasbookException.class, outcome::orThrow).isDeclined());
  }

  static void until(BooleanSupplier condition) throws InterruptedException {
    while (!condition.getAsBoolean()) {
      Thread.sleep(2);
    }
  }

  /** Runs the command casbook on the book's host, and returns its output. */
  static String command(String... words) throws Exception {
    List<String> line = new ArrayList<>(List.of(words));
    line.add(0, "casbook");
    Process process = new ProcessBuilder(line).redirectErrorStream(true).start();
    String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertEquals(0, process.waitFor(), said);
    return said;
  }

  static Thread startVirtual(Runnable work) throws ReflectiveOperationException {
    return (Thread) Thread.class.getMethod("startVirtualThread", Runnable.class).invoke(null, work);
  }

  @BeforeEach
  void openAccounts() {
    paid(Request.openLedger("EUR", 2));
    paid(Request.openAccount(bank, "EUR").bounds(Bounds.NONE));
    paid(Request.openAccount(alice, "EUR"));
  }

  @AfterEach
  void closeClient() {
    client.close();
  }

  <T> T paid(Request<T> request) {
    Outcome<T> outcome = client.call(request);
    T value = outcome.orThrow();
    assertFalse(outcome.mustRetry());
    return value;
  }

  Transfer topUp(Object id, long cents) {
    return Transfer.payment(own + id, "EUR").debitMinor(bank, cents).creditMinor(alice, cents);
  }

  AccountView readAlice() {
    return paid(Request.readAccount(alice));
  }

  /** Returns a request that waits until Alice's next payment. */
  Request<PaymentPage> followAlice() {
    return follow(alice);
  }

  Request<PaymentPage> follow(String account) {
    String cursor = paid(Request.followPayments("now")).next();
    return Request.followPayments(cursor).accounts(List.of(account)).waitUpTo(LONG_WAIT);
  }
}
