import casbook.Client;
import casbook.LeaseLock;
import casbook.Transfer;

/** Pays under a lock in the manual's example book. */
class Payout {
  public static void main(String[] args) {
    try (Client shop = Client.open("shop")) {
      LeaseLock lock = shop.lock("payouts"); // a java.util.concurrent.locks.Lock
      lock.lock();
      try {
        shop.call(Transfer.payment("payout-1", "EUR").debitMinor("alice", 500)
            .creditMinor("bank", 500).guard(lock.fence())).orThrow();
      } finally {
        lock.unlock(); // throws LeaseLostException if the lease was lost
      }
    }
  }
}
