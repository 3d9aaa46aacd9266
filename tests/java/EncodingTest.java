package casbook;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.math.BigDecimal;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Java writes and reads the rows of table.h. The test is in the package, to send its own bytes. */
@Timeout(60)
class EncodingTest {
  private static final String NAME = "encoding";

  private final Client client = Client.open(System.getProperty("book"),
      new ClientOptions().directory(Path.of(System.getProperty("directory"))));

  /** Returns a request of each type but a release, in an order in which the book accepts them. */
  private static List<Request<?>> listRequests() {
    Transfer hold = Transfer.hold(NAME, "EUR", Duration.ofHours(1)).debit(NAME, BigDecimal.ONE);
    return List.of(Request.openLedger("EUR", 2), Request.openAccount(NAME, "EUR"),
        Request.closeAccount(NAME), Request.reopenAccount(NAME),
        Request.changeAccount(NAME).bounds(Bounds.NONE.minMinor(-500)).code(1).frozen(Frozen.NO),
        hold, Request.linked(List.of(Transfer.changeHold(NAME + 2, "EUR", NAME).amountMinor(5))),
        Request.readAccount(NAME), Request.readHold(NAME), Request.findPayment(NAME),
        Request.listHolds(NAME), Request.readStatement(NAME), Request.followPayments("now"),
        Request.readSettings(), Request.acquireLease(NAME),
        new AcquireLock(Set.of(NAME + 2), 0, Request.DEFAULT_TTL_MS, "", List.of()));
  }

  /** Returns the numbers of a request. A text counts as its length and its ASCII characters. */
  private static long[] listNumbers(Request<?> request) {
    Encoder out = new Encoder();
    request.write(out);
    Decoder in = new Decoder(out.bytes());
    return IntStream.range(0, out.size()).filter(i -> out.bytes()[i] >= 0)
        .mapToLong(lastByte -> in.number()).toArray();
  }

  private void expectMalformed(AnyRequest type, long... numbers) {
    Outcome<Void> outcome = client.call(new Request<Void>(type) {
      @Override
      void write(Encoder out) {
        Arrays.stream(numbers).forEach(out::number);
      }
    });
    String shown = type + " " + Arrays.toString(numbers) + " " + outcome;
    assertTrue(outcome instanceof Outcome.Unresolved<Void> unresolved
        && unresolved.failure().code() == Code.BAD_ARGUMENT
        && unresolved.failure().message().endsWith("malformed request"), shown);
    assertFalse(outcome.mustRetry());
  }

  @AfterEach
  void closeClient() {
    client.close();
  }

  /** Each side refuses bytes that are too few or too many, so a forgotten field fails here. */
  @Test
  void everyRequestAndItsAnswerHaveTheFieldsOfTheTable() {
    Set<AnyRequest> sent = EnumSet.of(AnyRequest.RELEASE_LEASE);
    for (Request<?> request : listRequests()) {
      if (client.call(request).orThrow() instanceof Lease lease) {
        client.call(Request.releaseLease(lease)).orThrow();
      }
      sent.add(request.type());
    }
    assertEquals(EnumSet.allOf(AnyRequest.class), sent);
    assertTrue(client.call(Request.readAccount(NAME + 2)) instanceof Outcome.Declined);
  }

  @Test
  void shortenedAndLengthenedRequestsAreRefused() {
    for (Request<?> request : listRequests()) {
      long[] numbers = listNumbers(request);
      for (int count = 0; count < numbers.length; count++) {
        expectMalformed(request.type(), Arrays.copyOf(numbers, count));
      }
      expectMalformed(request.type(), Arrays.copyOf(numbers, numbers.length + 1));
    }
  }

  @Test
  void numbersOutOfRangeAreRefused() {
    expectMalformed(AnyRequest.READ_ACCOUNT, -1);
    expectMalformed(AnyRequest.LINKED, Integer.MAX_VALUE);
    expectMalformed(AnyRequest.OPEN_LEDGER, 1, 'X', 1L << 32);
    expectMalformed(AnyRequest.CHANGE_ACCOUNT, 1, 'a', 0, 0, 1, Frozen.values().length);
    expectMalformed(AnyRequest.RELEASE_LEASE, 4096); // No number stands for a lease.
  }

  @Test
  void signedNumbersKeepTheirValues() {
    for (long value : new long[] {0, -1, 1, -64, 64, Long.MIN_VALUE, Long.MAX_VALUE}) {
      assertEquals(value, new Decoder(new Encoder().signed(value).bytes()).signed());
    }
  }
}
