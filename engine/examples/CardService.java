import casbook.Client;
import casbook.Outcome;
import casbook.Receipt;
import casbook.Transfer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** Usage: java -cp PREFIX/share/java/casbook.jar CardService.java BOOK_OR_URL CUSTOMERS ORDERS. */
public record CardService(Client client) {
  CompletableFuture<Outcome<Receipt>> authorize(String order, String card, long cents) {
    return client.callAsync(
        Transfer.hold(order + "-auth", "EUR", Duration.ofDays(7)).debitMinor(card, cents));
  }

  CompletableFuture<Outcome<Receipt>> capture(String order, String card, long cents) {
    long fee = cents / 50;
    return client.callAsync(Transfer.capture(order + "-sale", "EUR", order + "-auth")
        .debitMinor(card, cents).creditMinor("shop", cents - fee).creditMinor("fees", fee));
  }

  CompletableFuture<Outcome<Receipt>> refund(String order, String card, long cents) {
    return client.callAsync(Transfer.refund(order + "-refund", "EUR", order + "-sale")
        .debitMinor("shop", cents).creditMinor(card, cents));
  }

  CompletableFuture<Receipt> serve(int customer, int orders) {
    String card = "card-" + customer;
    CompletableFuture<Receipt> last = CompletableFuture.completedFuture(null);
    for (int k = 0; k < orders; k++) {
      String order = "order-" + customer + "-" + k;
      last = last.thenCompose(paid -> authorize(order, card, 1000)).thenApply(Outcome::orThrow)
          .thenCompose(paid -> capture(order, card, 800)).thenApply(Outcome::orThrow)
          .thenCompose(paid -> refund(order, card, 100)).thenApply(Outcome::orThrow);
    }
    return last;
  }

  /** Serves all customers at once. */
  public static void main(String[] args) {
    try (Client client = Client.open(args[0])) {
      CardService cards = new CardService(client);
      IntStream.range(0, Integer.parseInt(args[1]))
          .mapToObj(customer -> cards.serve(customer, Integer.parseInt(args[2])))
          .toList().forEach(CompletableFuture::join);
    }
  }
}
