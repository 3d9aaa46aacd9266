import casbook.Bounds;
import casbook.CasbookException;
import casbook.Client;
import casbook.ClientOptions;
import casbook.Code;
import casbook.OpenAccount;
import casbook.Outcome;
import casbook.Request;
import casbook.Transfer;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.util.Locale;
import java.util.function.Function;

/** Makes one call without any option. tests/interfaces/plain_callers.py describes its use. */
final class PlainCaller {
  private PlainCaller() {}

  public static void main(String[] args) {
    try (Client client = Client.open(args[1], new ClientOptions().directory(Path.of(args[2])))) {
      System.out.println(args[3].equals("open") ? open(client, args) : pay(client, args));
    } catch (CasbookException failed) {
      System.out.println(describe(failed.isDeclined() ? "declined" : "unresolved", failed.code()));
    }
  }

  private static String open(Client client, String[] args) {
    OpenAccount request = Request.openAccount(args[4], "EUR");
    return describe(client.call(args.length > 5 ? request.bounds(Bounds.NONE) : request),
        done -> "opened");
  }

  private static String pay(Client client, String[] args) {
    BigDecimal euros = new BigDecimal(args[7]).movePointLeft(2);
    Transfer transfer =
        Transfer.payment(args[4], "EUR").debit(args[5], euros).credit(args[6], euros);
    return describe(client.call(transfer), receipt -> receipt.replayed() ? "replayed" : "paid");
  }

  private static <T> String describe(Outcome<T> outcome, Function<T, String> success) {
    if (outcome instanceof Outcome.Declined<T> declined) {
      return describe("declined", declined.failure().code());
    }
    if (outcome instanceof Outcome.Unresolved<T> unresolved) {
      return describe("unresolved", unresolved.failure().code());
    }
    return success.apply(outcome.orThrow());
  }

  private static String describe(String resolution, Code code) {
    return resolution + " " + code.name().toLowerCase(Locale.ROOT);
  }
}
