import casbook.Client;
import casbook.Lease;
import casbook.Outcome;
import casbook.Receipt;
import casbook.Request;
import casbook.Transfer;
import java.math.BigDecimal;

/** Opens an account in the manual's example book, and pays into it under a lease. */
class TopUp {
  public static void main(String[] args) {
    try (Client shop = Client.open("shop");
        Lease lease = shop.call(Request.acquireLease("top-ups")).orThrow()) {
      shop.call(Request.openAccount("bob", "EUR")).orThrow();

      Outcome<Receipt> outcome = shop.call(Transfer.payment("top-up-bob", "EUR")
          .debitMinor("bank", 250).credit("bob", new BigDecimal("2.50")).guard(lease));
      if (outcome instanceof Outcome.Paid) {
        System.out.println(shop.call(Request.readAccount("bob")).orThrow().available());
      } else {
        System.out.println(outcome.mustRetry() ? "send it again later" : outcome);
      }
    }
  }
}
