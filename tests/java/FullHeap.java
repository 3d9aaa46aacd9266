import casbook.Client;
import casbook.ClientOptions;
import casbook.Request;
import java.nio.file.Path;
import java.time.Duration;

/** Fills the heap while two requests end, and prints their outcomes: FullHeap BOOK DIRECTORY. */
final class FullHeap {
  private static volatile Object ballast;
  private static volatile Object outcomeOfCaller;

  public static void main(String[] arguments) throws Exception {
    Client client = Client.open(arguments[0], new ClientOptions().directory(Path.of(arguments[1])));
    String cursor = client.call(Request.followPayments("now")).orThrow().next();
    var wait = Request.followPayments(cursor).waitUpTo(Duration.ofSeconds(1));
    Thread caller = new Thread(() -> outcomeOfCaller = client.call(wait));
    caller.start();
    do {
      Thread.sleep(1);
    } while (caller.isAlive() && caller.getState() != Thread.State.WAITING);
    var future = client.callAsync(wait);
    try {
      while (true) {
        ballast = new Object[] {ballast};
      }
    } catch (OutOfMemoryError full) {
      Thread.sleep(2000);
      ballast = null;
    }
    System.out.println(future.get());
    caller.join();
    System.out.println(outcomeOfCaller);
    client.close();
  }
}
