package casbook;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;

/**
 * A request whose answer has the type {@code T}. {@link Transfer} creates those that move money.
 *
 * <p>The methods of a request change it and return it, as in a StringBuilder. The client
 * copies a request when it is called, so you can send the request again or change it afterwards.
 */
public abstract class Request<T> {
  // These are the defaults of <casbook/client_requests.h>.
  static final long DEFAULT_COUNT = 100;
  static final long DEFAULT_TTL_MS = 5000;

  private final AnyRequest type;

  Request(AnyRequest type) {
    this.type = type;
  }

  /** Commits up to 32 transfers together or not at all. */
  public static Request<List<Receipt>> linked(List<Transfer> transfers) {
    return new Linked(Objects.requireNonNull(transfers, "transfers"));
  }

  /** Opens a ledger with {@code scale} decimals. It also succeeds if the same ledger exists. */
  public static Request<Void> openLedger(String name, int scale) {
    Encoder.checkUnsigned(scale, "scale");
    return of(AnyRequest.OPEN_LEDGER, out -> out.text(name, "ledger").number(scale));
  }

  /** Opens an account. It also succeeds if the account exists with the same properties. */
  public static OpenAccount openAccount(String account, String ledger) {
    return new OpenAccount(account, ledger);
  }

  /** Changes the properties that you then set. */
  public static ChangeAccount changeAccount(String account) {
    return new ChangeAccount(account);
  }

  /** Closes an empty account. */
  public static Request<Void> closeAccount(String account) {
    return of(AnyRequest.CLOSE_ACCOUNT, out -> out.text(account, "account"));
  }

  /** Opens a closed account again. */
  public static Request<Void> reopenAccount(String account) {
    return of(AnyRequest.REOPEN_ACCOUNT, out -> out.text(account, "account"));
  }

  /** Reads the balances and properties of an account. */
  public static Request<AccountView> readAccount(String account) {
    return of(AnyRequest.READ_ACCOUNT, out -> out.text(account, "account"));
  }

  /** Reads a hold. */
  public static Request<HoldView> readHold(String id) {
    return readHold(id, "");
  }

  /** Reads a hold in a sharded deployment, which needs the debited account. */
  public static Request<HoldView> readHold(String id, String payer) {
    return of(AnyRequest.READ_HOLD, out -> out.text(id, "id").text(payer, "payer"));
  }

  /** Finds a payment or a recorded refusal of any age. */
  public static Request<PaymentView> findPayment(String id) {
    return findPayment(id, "");
  }

  /** Finds a payment in a sharded deployment, which needs the debited account. */
  public static Request<PaymentView> findPayment(String id, String payer) {
    return of(AnyRequest.FIND_PAYMENT, out -> out.text(id, "id").text(payer, "payer"));
  }

  /** Lists the open holds of an account, oldest first. */
  public static ListHolds listHolds(String account) {
    return new ListHolds(account);
  }

  /** Reads the durable payments of an account, with its balances. */
  public static ReadStatement readStatement(String account) {
    return new ReadStatement(account);
  }

  /**
   * Subscribes to the durable payments after a cursor, in the order of the log.
   *
   * @param cursor "now", "0" for the beginning of the book, or {@link PaymentPage#next}
   */
  public static FollowPayments followPayments(String cursor) {
    return new FollowPayments(cursor);
  }

  /** Reads all settings of {@code casbook config} at one moment, except the gateway users. */
  public static Request<Map<String, String>> readSettings() {
    return of(AnyRequest.READ_SETTINGS, out -> {});
  }

  /** Acquires a lease that belongs to no thread, unlike that of {@link Client#lock}. */
  public static AcquireLease acquireLease(String name) {
    return new AcquireLease(name);
  }

  /** Releases a lease. It also succeeds if the lease was released or lost before. */
  public static Request<Void> releaseLease(Lease lease) {
    return new ReleaseLease(Objects.requireNonNull(lease, "lease"));
  }

  final AnyRequest type() {
    return type;
  }

  abstract void write(Encoder out);

  private static <T> Request<T> of(AnyRequest type, Consumer<Encoder> writer) {
    return new Request<>(type) {
      @Override
      void write(Encoder out) {
        writer.accept(out);
      }
    };
  }
}
