package casbook;

import java.math.BigDecimal;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Any operation that has a payment ID, which is its idempotency key.
 *
 * <p>Two transfers are equal if all their fields are. An amount in minor units never equals one in
 * major units, because only the book knows the ledger's scale.
 */
public final class Transfer extends Request<Receipt> {
  /** The TTL of a hold that never expires. */
  public static final Duration HOLD_FOREVER = ChronoUnit.FOREVER.getDuration();

  private final PaymentKind kind;
  private final String id;
  private final String ledger;
  private final String related;
  private final List<Leg> postings = new ArrayList<>(4);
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

  /** Begins a payment out of a hold. With only credits, it debits the hold's account. */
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
    Objects.requireNonNull(lease, "lease").fences().forEach(this::guard);
    return this;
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

  /** Names the debited account, which a sharded deployment needs if there is no debit. */
  public Transfer payer(String account) {
    payer = account;
    return this;
  }

  /** Returns the kind of operation. */
  public PaymentKind kind() {
    return kind;
  }

  /** Returns the payment ID. */
  public String id() {
    return id;
  }

  /** Returns the ledger, or "" for a void. */
  public String ledger() {
    return ledger;
  }

  /** Returns the ID of the hold or of the refunded payment, or "". */
  public String related() {
    return related;
  }

  /** Returns a copy of the postings, in their order. */
  public List<Leg> postings() {
    return List.copyOf(postings);
  }

  /** Returns a copy of the guards. */
  public List<Fence> guards() {
    return List.copyOf(guards);
  }

  /** Returns the TTL in whole milliseconds, or zero. */
  public Duration ttl() {
    return ttlMs == Long.MAX_VALUE ? HOLD_FOREVER : Duration.ofMillis(ttlMs);
  }

  /** Returns what {@link #amount(BigDecimal)} has set. */
  public Optional<BigDecimal> amount() {
    return amount == null ? Optional.empty() : amount.asDecimal();
  }

  /** Returns what {@link #amountMinor(long)} has set. */
  public OptionalLong amountMinor() {
    return amount == null ? OptionalLong.empty() : amount.asMinor();
  }

  /** Returns the reference, or "". */
  public String reference() {
    return reference;
  }

  /** Returns the application's category, or 0. */
  public long code() {
    return code;
  }

  /** Returns the two halves of the user data. */
  public List<Long> userData() {
    return List.of(userData0, userData1);
  }

  /** Returns whether {@link #keepsHold} was called. */
  public boolean isKeepingHold() {
    return keepsHold;
  }

  /** Returns the side that limits the amount. */
  public BalancedSide balanced() {
    return balanced;
  }

  /** Returns whether {@link #closesAccount} was called. */
  public boolean isClosingAccount() {
    return closesAccount;
  }

  /** Returns the position of the payment to refund, or 0. */
  public long original() {
    return original;
  }

  /** Returns what {@link #payer(String)} has set, or "". */
  public String payer() {
    return payer;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Transfer transfer && listFields().equals(transfer.listFields());
  }

  /** Uses only what no method changes, so a transfer stays in its place in a map. */
  @Override
  public int hashCode() {
    return Objects.hash(kind, id, ledger, related);
  }

  /** Shows the kind, and the fields that are set. */
  @Override
  public String toString() {
    Map<String, Object> fields = listFields();
    fields.entrySet().removeAll(new Transfer(null, "", "", "").listFields().entrySet());
    return "Transfer" + fields;
  }

  @Override
  void write(Encoder out) {
    out.number(kind.number).text(id, "id").text(ledger, "ledger").text(related, "related id");
    out.signed(ttlMs).optional(amount, Money::write);
    out.list(postings, Leg::write).list(guards, Fence::write);
    out.text(reference, "reference").number(code).number(userData0).number(userData1);
    out.flag(keepsHold).number(balanced.number).flag(closesAccount);
    out.number(original).text(payer, "payer");
    out.flag(false); // Only the command sends transfers from a file.
  }

  private Map<String, Object> listFields() {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("kind", kind);
    fields.put("id", id);
    fields.put("ledger", ledger);
    fields.put("related", related);
    fields.put("postings", postings);
    fields.put("guards", guards);
    fields.put("ttl", ttlMs == Long.MAX_VALUE ? "forever" : ttl());
    fields.put("amount", amount);
    fields.put("reference", reference);
    fields.put("code", code);
    fields.put("userData", userData());
    fields.put("keepsHold", keepsHold);
    fields.put("balanced", balanced);
    fields.put("closesAccount", closesAccount);
    fields.put("original", original);
    fields.put("payer", payer);
    return fields;
  }

  private Transfer add(Leg leg) {
    postings.add(leg);
    return this;
  }
}
