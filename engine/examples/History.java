import casbook.Client;
import casbook.PaymentPage;
import casbook.PaymentView;
import casbook.Request;
import java.time.Duration;
import java.util.List;

/** Prints the statement of an account in the manual's example book, and then follows it. */
class History {
  public static void main(String[] args) {
    try (Client shop = Client.open("shop")) {
      String cursor = "";
      do {
        PaymentPage page = shop.call(Request.readStatement("bob").cursor(cursor)).orThrow();
        page.payments().forEach(History::print);
        cursor = page.next();
      } while (!cursor.isEmpty());

      PaymentPage news = shop.call(Request.followPayments("0") // or "now", or a stored news.next()
          .accounts(List.of("bob")).waitUpTo(Duration.ofSeconds(10))).orThrow();
      news.payments().forEach(History::print);
    }
  }

  private static void print(PaymentView payment) {
    System.out.println(payment.id() + " " + payment.effects().get(0).available());
  }
}
