import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import casbook.BalancedSide;
import casbook.Fence;
import casbook.Leg;
import casbook.PaymentKind;
import casbook.Request;
import casbook.Side;
import casbook.Transfer;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

/** A transfer can be read, compared and printed, without a book. */
class TransferTest {
  private static Transfer sale() {
    return Transfer.payment("1", "EUR");
  }

  private static List<Transfer> listDifferentTransfers() {
    return List.of(sale(), Transfer.payment("2", "EUR"), Transfer.payment("1", "USD"),
        Transfer.capture("1", "EUR", "2"), Transfer.capture("1", "EUR", "3"),
        Transfer.refund("1", "EUR", "2"), sale().debitMinor("a", 1), sale().debitMinor("a", 2),
        sale().debitMinor("b", 1), sale().creditMinor("a", 1), sale().debit("a", BigDecimal.ONE),
        sale().postingMinor(Side.DEBIT, "a", 1, "USD"), sale().guard(new Fence("job", 1, 0)),
        sale().ttl(Duration.ofSeconds(1)), sale().amountMinor(1), sale().amount(BigDecimal.ONE),
        sale().reference("rent"), sale().code(1), sale().userData(1, 0), sale().userData(0, 1),
        sale().keepsHold(), sale().balanced(BalancedSide.DEBIT), sale().closesAccount(),
        sale().original(1), sale().payer("a"));
  }

  @Test
  void eachFieldTellsTransfersApartAndIsPrinted() {
    List<Transfer> ones = listDifferentTransfers();
    List<Transfer> others = listDifferentTransfers();
    for (int i = 0; i < ones.size(); i++) {
      assertEquals(ones.get(i).hashCode(), others.get(i).hashCode());
      for (int k = 0; k < ones.size(); k++) {
        assertEquals(i == k, ones.get(i).equals(others.get(k)), ones.get(i) + " " + others.get(k));
        assertEquals(i == k, ones.get(i).toString().equals(others.get(k).toString()));
      }
    }
    assertEquals("Transfer{kind=PAYMENT, id=1, ledger=EUR, postings=[DEBIT a 5 minor], code=7}",
        sale().debitMinor("a", 5).code(7).toString());
  }

  @Test
  void linkedTransfersAreComparedAndPrinted() {
    assertEquals(Request.linked(List.of(sale())), Request.linked(List.of(sale())));
    assertNotEquals(Request.linked(List.of(sale())), Request.linked(List.of(sale().code(1))));
    assertEquals("Linked[" + sale() + "]", Request.linked(List.of(sale())).toString());
  }

  @Test
  void trailingZerosDoNotMatter() {
    assertEquals(sale().debit("a", new BigDecimal("2.5")),
        sale().debit("a", new BigDecimal("2.50")));
  }

  @Test
  void fieldsReturnWhatWasGiven() {
    Transfer capture = Transfer.capture("sale", "EUR", "auth").credit("shop", BigDecimal.TEN)
        .keepsHold().reference("rent").userData(1, 2).ttl(Transfer.HOLD_FOREVER).amountMinor(3);
    assertEquals(List.of(PaymentKind.CAPTURE, "sale", "EUR", "auth", true, false, "rent",
        List.of(1L, 2L), Transfer.HOLD_FOREVER, OptionalLong.of(3), Optional.empty()),
        List.of(capture.kind(), capture.id(), capture.ledger(), capture.related(),
            capture.isKeepingHold(), capture.isClosingAccount(), capture.reference(),
            capture.userData(), capture.ttl(), capture.amountMinor(), capture.amount()));
    Leg leg = capture.postings().get(0);
    assertEquals(List.of(Side.CREDIT, "shop", Optional.of(BigDecimal.TEN), OptionalLong.empty()),
        List.of(leg.side(), leg.account(), leg.amount(), leg.amountMinor()));
  }
}
