import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import casbook.AccountView;
import casbook.BalancedSide;
import casbook.Bounds;
import casbook.Code;
import casbook.Effect;
import casbook.Failure;
import casbook.Fence;
import casbook.Frozen;
import casbook.HoldState;
import casbook.HoldView;
import casbook.Outcome;
import casbook.PaymentPage;
import casbook.PaymentView;
import casbook.PostingView;
import casbook.ReadStatement;
import casbook.Receipt;
import casbook.Request;
import casbook.Side;
import casbook.Transfer;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;

/** Sends each request, and checks that the fields cross in both directions. */
class LedgerTest extends BookCase {
  @Test
  void paymentKeepsItsFieldsAndIsPaidOnce() {
    Transfer payment = topUp(1, 250).reference("rent").code(0xffffffffL).userData(-1, 7);
    Receipt receipt = paid(payment);
    assertTrue(paid(payment).replayed());
    assertEquals(new BigDecimal("2.50"), readAlice().available());
    PaymentView found = paid(Request.findPayment(own + 1));
    assertEquals(List.of(receipt.position(), receipt.time(), "rent", 0xffffffffL, -1L, 7L),
        List.of(found.position(), found.time(), found.reference(), found.code(), found.userData0(),
            found.userData1()));
    PostingView debit = found.postings().get(0);
    assertEquals(List.of(Side.DEBIT, bank, "EUR", new BigDecimal("2.50")),
        List.of(debit.side(), debit.account(), debit.ledger(), debit.amount()));
    expectNoRetry(Code.PAYMENT_CONFLICT, client.call(topUp(1, 251)));
  }

  @Test
  void paymentInheritsNothingFromThePreviousOne() {
    client.call(topUp(1, 1).reference("old").code(3).amountMinor(4).keepsHold().closesAccount()
        .guard(new Fence("gone", 1L << 48, 0)).creditMinor(alice, 5));
    paid(topUp(2, 9));
    PaymentView found = paid(Request.findPayment(own + 2));
    assertEquals(List.of("", 0L), List.of(found.reference(), found.code()));
  }

  @Test
  void captureWithoutDebitTakesTheAccountOfItsHold() {
    paid(topUp(1, 9));
    paid(Transfer.hold(own + 2, "EUR", LONG_WAIT).debitMinor(alice, 7));
    paid(Transfer.capture(own + 3, "EUR", own + 2).creditMinor(bank, 5));
    assertEquals(4, readAlice().availableMinor());
  }

  @Test
  void settingsAreRead() throws Exception {
    command("config", "set", "till", "rate.EUR.CZK=24.315", "app.mode=live");
    assertEquals(Map.of("rate.EUR.CZK", "24.315", "app.mode", "live"),
        paid(Request.readSettings()));
  }

  @Test
  void linkedTransfersNameTheRefusedOne() {
    Transfer spend = Transfer.payment(own + 2, "EUR").debitMinor(alice, 9).creditMinor(bank, 9);
    Failure failure = expectDeclined(
        Code.INSUFFICIENT_AVAILABLE, client.call(Request.linked(List.of(topUp(1, 5), spend))));
    assertEquals(OptionalInt.of(1), failure.payment());
    assertEquals(OptionalInt.of(0), failure.posting());
    assertEquals(2, paid(Request.linked(List.of(topUp(3, 1), topUp(4, 2)))).size());
    assertEquals(3, readAlice().availableMinor());
  }

  @Test
  void accountIsChangedClosedAndReopened() {
    assertEquals(OptionalLong.of(0), readAlice().minMinor());
    Bounds bounds = Bounds.NONE.min(new BigDecimal("-1.5")).maxMinor(700);
    paid(Request.changeAccount(alice).bounds(bounds).code(9).frozen(Frozen.CREDITS));
    AccountView view = readAlice();
    assertEquals(new AccountView(alice, "EUR", 2, 0, 0, OptionalLong.of(-150), OptionalLong.of(700),
        9, Frozen.CREDITS, false, view.opened()), view);
    assertEquals(Optional.of(new BigDecimal("7.00")), view.max());
    paid(Request.closeAccount(alice));
    assertTrue(readAlice().closed());
    paid(Request.reopenAccount(alice));
    assertFalse(readAlice().closed());
  }

  @Test
  void holdIsChangedCapturedAndVoided() {
    String id = own + "hold";
    paid(Transfer.hold(id, "EUR", Transfer.HOLD_FOREVER).debitMinor(bank, 500).code(4));
    HoldView hold = paid(Request.listHolds(bank)).holds().get(0);
    assertEquals(new HoldView(id, bank, "EUR", 2, HoldState.OPEN, 500, 0, 4, hold.placed(),
        Optional.empty(), Optional.empty()), hold);
    paid(Transfer.changeHold(own + 1, "EUR", id).amount(BigDecimal.TEN).ttl(Duration.ofDays(2)));
    paid(Transfer.capture(own + 2, "EUR", id)
        .debitMinor(bank, 8).creditMinor(alice, 8).keepsHold());
    hold = paid(Request.readHold(id));
    assertEquals(List.of(1000L, 8L), List.of(hold.amountMinor(), hold.capturedMinor()));
    assertEquals(48, hold.remaining().orElseThrow().toHours(), 1);
    paid(Transfer.voidHold(id));
    assertTrue(paid(Request.readHold(id)).ended().isPresent());
  }

  @Test
  void refundAndSweepMoveWhatIsLeft() {
    paid(topUp(1, 100));
    paid(Transfer.refund(own + 2, "EUR", own + 1).amountMinor(30));
    Receipt swept = paid(Transfer.payment(own + 3, "EUR").debitMinor(alice, 999)
        .creditMinor(bank, 999).balanced(BalancedSide.DEBIT).closesAccount());
    assertEquals(Optional.of(new BigDecimal("0.70")), swept.moved());
    assertTrue(readAlice().closed());
  }

  @Test
  void statementHasPagesAndBalances() {
    Instant start = paid(topUp(1, 10)).time();
    paid(topUp(2, 20));
    ReadStatement statement = Request.readStatement(alice).from(start).count(1).newestFirst();
    PaymentPage page = paid(statement);
    assertEquals(List.of(new Effect(alice, 2, 20, 0, 30, OptionalLong.of(0))),
        page.payments().get(0).effects());
    assertEquals(own + 1, paid(statement.cursor(page.next())).payments().get(0).id());
    assertEquals(List.of(), paid(Request.readStatement(alice).to(start)).payments());
  }

  @Test
  void subscriptionWaitsForAPayment() throws Exception {
    Future<Outcome<PaymentPage>> page = client.callAsync(followAlice());
    paid(topUp(1, 10));
    assertEquals(own + 1, page.get().orThrow().payments().get(0).id());
  }
}
