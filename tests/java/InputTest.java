import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import casbook.CasbookException;
import casbook.ClientOptions;
import casbook.Code;
import casbook.PaymentView;
import casbook.Request;
import casbook.Transfer;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Amounts and texts cross exactly, or are refused. */
class InputTest extends BookCase {
  private Transfer topUpDecimal(String id, BigDecimal amount) {
    return Transfer.payment(own + id, "EUR").debit(bank, amount).credit(alice, amount);
  }

  private void expectRefused(String words, Request<?> request) {
    CasbookException error = assertThrows(CasbookException.class, () -> paid(request));
    assertEquals(Code.BAD_ARGUMENT, error.code());
    assertTrue(error.getMessage().contains(words), error.getMessage());
  }

  @Test
  void anySpellingOfAnExactAmountIsPaid() {
    paid(topUpDecimal("a", new BigDecimal("1E+2")));
    paid(topUpDecimal("b", new BigDecimal("1.000")));
    paid(topUpDecimal("c", new BigDecimal("0.01").setScale(200)));
    assertEquals(10101, readAlice().availableMinor());
  }

  @Test
  void largestAmountIsExact() {
    paid(topUp(1, Long.MAX_VALUE));
    assertEquals(-Long.MAX_VALUE, paid(Request.readAccount(bank)).availableMinor());
  }

  @Test
  void inexactAndAbsurdAmountsAreRefused() {
    for (String text : List.of("1.005", "-1", "1E+17", "1E+2147483647", "1E-2147483647")) {
      expectRefused("amount", topUpDecimal(text, new BigDecimal(text)));
    }
    expectRefused("amount", topUpDecimal("double", new BigDecimal(0.1)));
    expectRefused("amount", topUpDecimal("big", new BigDecimal(BigInteger.ONE.shiftLeft(1 << 27))));
    expectRefused("amount", topUp(1, -1));
    assertEquals(0, readAlice().availableMinor());
  }

  @Test
  void textIsRealUtf8() {
    String text = "aä€😀" + Character.toString(0x7ff) + Character.toString(0x10ffff);
    paid(topUp(text, 1).reference(text));
    PaymentView found = paid(Request.findPayment(own + text));
    assertEquals(List.of(own + text, text), List.of(found.id(), found.reference()));
  }

  @Test
  void malformedTextIsRefused() {
    for (String text : List.of("\ud83d", "\ude00x", "\ude00\ud83d", "a\0b", "x".repeat(100_000))) {
      expectRefused("payment id", topUp(text, 1));
      expectRefused("reference", topUp(1, 1).reference(text));
    }
    assertEquals(0, readAlice().availableMinor());
  }

  @Test
  void errorsNameTheField() {
    Exception missing =
        assertThrows(NullPointerException.class, () -> paid(Request.readAccount(null)));
    assertEquals("account", missing.getMessage());
    Exception wide = assertThrows(IllegalArgumentException.class, () -> topUp(1, 1).code(1L << 32));
    assertTrue(wide.getMessage().startsWith("code"));
    expectRefused("wait", Request.acquireLease(own).waitUpTo(Duration.ofNanos(-1)));
    expectRefused("to_ms", Request.readStatement(alice).to(Instant.MAX));
    expectNoRetry(Code.BAD_ARGUMENT, client.call(topUp(1, 1), Duration.ZERO));
    ClientOptions options = new ClientOptions().sessions(0);
    assertTrue(assertThrows(CasbookException.class, () -> open(options))
        .getMessage().contains("sessions"));
  }
}
