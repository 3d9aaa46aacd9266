import casbook.Bounds;
import casbook.Client;
import casbook.ClientOptions;
import casbook.Level;
import casbook.Request;
import casbook.Transfer;
import java.nio.file.Path;
import java.util.List;

/** Sends linked refunds on a nearly full stack, and prints a balance: FullStack BOOK DIRECTORY. */
final class FullStack {
  private static final int FRAMES_PER_REFUND = 16;

  private final Client client;
  private int refunds;

  private FullStack(Client client) {
    this.client = client;
  }

  public static void main(String[] arguments) {
    var options = new ClientOptions().directory(Path.of(arguments[1])).level(Level.MEMORY);
    try (Client client = Client.open(arguments[0], options)) {
      client.call(Request.openLedger("EUR", 2)).orThrow();
      client.call(Request.openAccount("bank", "EUR").bounds(Bounds.NONE)).orThrow();
      client.call(Request.openAccount("alice", "EUR")).orThrow();
      client.call(topUp("sale", 10_000)).orThrow();
      FullStack caller = new FullStack(client);
      caller.refund(); // Classes cannot be loaded on a full stack.
      caller.descend(0);
      System.out.println(client.call(Request.readAccount("alice")).orThrow().available());
    }
  }

  private static Transfer topUp(String id, long cents) {
    return Transfer.payment(id, "EUR").debitMinor("bank", cents).creditMinor("alice", cents);
  }

  private void descend(int depth) {
    try {
      descend(depth + 1);
    } catch (StackOverflowError full) {
      // The refunds begin here, and have more stack with each return.
    }
    if (depth % FRAMES_PER_REFUND == 0) {
      refund();
    }
  }

  private void refund() {
    Transfer back = Transfer.refund("back" + refunds, "EUR", "sale")
        .debitMinor("alice", 1).creditMinor("bank", 1);
    client.call(Request.linked(List.of(back, topUp("again" + refunds, 1)))).orThrow();
    refunds++;
  }
}
