package casbook;

import java.math.BigDecimal;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Any operation that has a payment ID, which is its idempotency key. */
public final class Transfer extends Request<Receipt> {
  /** The TTL of a hold that never expires. */
  public static final Duration HOLD_FOREVER = ChronoUnit.FOREVER.getDuration();

  private final PaymentKind kind;
  private final String id;
  private final String ledger;
  private final String related;
  private final List<Leg> postings = new ArrayList<>(2);
  private final List<Fence> guards = new ArrayList<>();
  private long ttlMs;
  private Money amount;
  private String reference = "";
  private long code;
  private long userData0;
  private long userData1;
  private boolean keepsHold;
  private BalancedSide balanced = BalancedSide.NONE;
  private boolean closesAccount;
  private long original;
  private String payer = "";

  private record Leg(Side side, String account, Money amount, String ledger) {
    void write(Encoder out) {
      out.number(side.number).text(account, "account");
      amount.write(out);
      out.text(ledger, "ledger");
    }
  }

  private Transfer(PaymentKind kind, String id, String ledger, String related) {
    super(AnyRequest.TRANSFER);
    this.kind = kind;
    this.id = id;
    this.ledger = ledger;
    this.related = related;
  }

  /** Begins a payment, whose debits and credits must have the same sum. */
  public static Transfer payment(String id, String ledger) {
    return new Transfer(PaymentKind.PAYMENT, id, ledger, "");
  }

  /** Begins a hold, which takes one debit. */
  public static Transfer hold(String id, String ledger, Duration ttl) {
    return new Transfer(PaymentKind.HOLD, id, ledger, "").ttl(ttl);
  }

  /** Begins a payment out of a hold. */
  public static Transfer capture(String id, String ledger, String hold) {
    return new Transfer(PaymentKind.CAPTURE, id, ledger, hold);
  }

  /** Begins a refund. Without an amount and postings, it refunds all that is left. */
  public static Transfer refund(String id, String ledger, String payment) {
    return new Transfer(PaymentKind.REFUND, id, ledger, payment);
  }

  /** Begins a change of a hold, which takes an amount, a TTL or both. */
  public static Transfer changeHold(String id, String ledger, String hold) {
    return new Transfer(PaymentKind.HOLD_CHANGE, id, ledger, hold);
  }

  /** Voids a hold, and also succeeds if it was voided or has expired. It takes no guard. */
  public static Transfer voidHold(String hold) {
    return voidHold(hold, "");
  }

  /** Voids a hold under a payment ID of its own. */
  public static Transfer voidHold(String id, String hold) {
    return new Transfer(PaymentKind.HOLD_VOID, id, "", hold);
  }

  /** Adds a debit in major units. */
  public Transfer debit(String account, BigDecimal amount) {
    return posting(Side.DEBIT, account, amount, "");
  }

  /** Adds a debit in minor units. */
  public Transfer debitMinor(String account, long amount) {
    return postingMinor(Side.DEBIT, account, amount, "");
  }

  /** Adds a credit in major units. */
  public Transfer credit(String account, BigDecimal amount) {
    return posting(Side.CREDIT, account, amount, "");
  }

  /** Adds a credit in minor units. */
  public Transfer creditMinor(String account, long amount) {
    return postingMinor(Side.CREDIT, account, amount, "");
  }

  /** Adds a posting in major units of any ledger. */
  public Transfer posting(Side side, String account, BigDecimal amount, String ledger) {
    return add(new Leg(side, account, Money.of(amount), ledger));
  }

  /** Adds a posting in minor units of any ledger. */
  public Transfer postingMinor(Side side, String account, long amount, String ledger) {
    return add(new Leg(side, account, Money.ofMinor(amount), ledger));
  }

  /** Sets a hold's new amount, or the amount of a refund without postings, in major units. */
  public Transfer amount(BigDecimal amount) {
    this.amount = Money.of(amount);
    return this;
  }

  /** Sets a hold's new amount, or the amount of a refund without postings, in minor units. */
  public Transfer amountMinor(long amount) {
    this.amount = Money.ofMinor(amount);
    return this;
  }

  /** Sets the time after which the hold expires. */
  public Transfer ttl(Duration ttl) {
    ttlMs = Encoder.toMillis(ttl, "ttl");
    return this;
  }

  /** Lets the transfer commit only while the lease has this holder's token. */
  public Transfer guard(Lease lease) {
    return guard(Objects.requireNonNull(lease, "lease").fence());
  }

  /** Lets the transfer commit only while the lease has this token, in place of an earlier one. */
  public Transfer guard(Fence fence) {
    String name = Objects.requireNonNull(fence, "fence").lease();
    guards.removeIf(earlier -> Objects.equals(earlier.lease(), name));
    guards.add(fence);
    return this;
  }

  /** Sets a text that statements show. */
  public Transfer reference(String reference) {
    this.reference = reference;
    return this;
  }

  /** Sets the application's own category, from 0 to 4,294,967,295. */
  public Transfer code(long code) {
    this.code = Encoder.checkUnsigned(code, "code");
    return this;
  }

  /** Stores 128 bits of the application with the payment. */
  public Transfer userData(long first, long second) {
    userData0 = first;
    userData1 = second;
    return this;
  }

  /** Keeps the rest of the hold open after this capture. */
  public Transfer keepsHold() {
    keepsHold = true;
    return this;
  }

  /** Moves only as much of the amount as the bounds of that side's account allow. */
  public Transfer balanced(BalancedSide side) {
    balanced = Objects.requireNonNull(side, "side");
    return this;
  }

  /** Closes the balanced account in the same commit. */
  public Transfer closesAccount() {
    closesAccount = true;
    return this;
  }

  /** Chooses the payment to refund by its position, if its ID was paid more than once. */
  public Transfer original(long position) {
    original = position;
    return this;
  }

  /** Names the debited account, which a sharded deployment needs if there are no postings. */
  public Transfer payer(String account) {
    payer = account;
    return this;
  }

  @Override
  void write(Encoder out) {
    out.number(kind.number).text(id, "id").text(ledger, "ledger").text(related, "related id");
    out.number(ttlMs).optional(amount, Money::write);
    out.list(postings, Leg::write).list(guards, Fence::write);
    out.text(reference, "reference").number(code).number(userData0).number(userData1);
    out.flag(keepsHold).number(balanced.number).flag(closesAccount);
    out.number(original).text(payer, "payer");
  }

  private Transfer add(Leg leg) {
    Objects.requireNonNull(leg.side(), "side");
    postings.add(leg);
    return this;
  }
}
