import casbook.BalancedSide;
import casbook.Client;
import casbook.ClientOptions;
import casbook.Effect;
import casbook.Failure;
import casbook.Fence;
import casbook.HoldList;
import casbook.HoldView;
import casbook.Outcome;
import casbook.PaymentPage;
import casbook.PaymentView;
import casbook.PostingView;
import casbook.Receipt;
import casbook.Request;
import casbook.Side;
import casbook.Transfer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Scanner;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** The driver for tests/interfaces/clients.py, which describes the protocol. */
final class ClientDriver {
  private final Scanner in = new Scanner(System.in, StandardCharsets.UTF_8).useDelimiter("\n");
  private final StringBuilder out = new StringBuilder();
  private final Client client;

  private ClientDriver(Client client) {
    this.client = client;
  }

  public static void main(String[] args) {
    ClientOptions options =
        new ClientOptions().directory(Path.of(args[1])).timeout(Duration.ofSeconds(60));
    try (Client client = Client.open(args[0], options)) {
      new ClientDriver(client).serve();
    }
  }

  private void serve() {
    while (in.hasNext()) {
      out.setLength(0);
      answer(in.next());
      System.out.writeBytes((out + "end\n").getBytes(StandardCharsets.UTF_8));
      System.out.flush();
    }
  }

  private void answer(String call) {
    switch (call) {
      case "send" -> send(Stream.generate(this::readTransfer).limit(number()).toList());
      case "funds" -> run(Request.readAccount(in.next()),
          of -> put("available", of.availableMinor()).put("held", of.heldMinor()).endRow());
      case "hold" -> run(Request.readHold(in.next()), this::printHold);
      case "find" -> run(Request.findPayment(in.next()), this::printPayment);
      case "holds" -> run(Request.listHolds(in.next()).cursor(in.next()).count((int) number()),
          this::printHolds);
      case "statement" -> run(Request.readStatement(in.next()).from(Instant.ofEpochMilli(number()))
          .cursor(in.next()).count((int) number()), this::printPage);
      case "follow" -> follow(List.of(in.next()));
      default -> throw new IllegalArgumentException(call);
    }
  }

  private void follow(List<String> names) {
    run(Request.followPayments(in.next()).accounts(names).count((int) number()), this::printPage);
  }

  private void send(List<Transfer> transfers) {
    if (transfers.size() == 1) {
      run(transfers.get(0), this::printReceipt);
    } else {
      run(Request.linked(transfers), receipts -> receipts.forEach(this::printReceipt));
    }
  }

  private long number() {
    return Long.parseLong(in.next());
  }

  private Transfer readTransfer() {
    String kind = in.next();
    long flags = number();
    Transfer transfer = begin(kind, in.next(), in.next(), in.next());
    applyFlags(transfer.reference(in.next()).code(number()), flags);
    Optional.of(number()).filter(amount -> amount != 0).ifPresent(transfer::amountMinor);
    transfer.original(number());
    Fence fence = new Fence(in.next(), number(), 0);
    if (!fence.lease().isEmpty()) {
      transfer.guard(fence);
    }
    for (long left = number(); left > 0; left--) {
      String account = in.next();
      long amount = number();
      transfer.postingMinor(amount < 0 ? Side.DEBIT : Side.CREDIT, account, Math.abs(amount), "");
    }
    return transfer;
  }

  private static Transfer begin(String kind, String id, String ledger, String related) {
    return switch (kind) {
      case "payment" -> Transfer.payment(id, ledger);
      case "hold" -> Transfer.hold(id, ledger, Transfer.HOLD_FOREVER);
      case "capture" -> Transfer.capture(id, ledger, related);
      case "refund" -> Transfer.refund(id, ledger, related);
      case "hold_change" -> Transfer.changeHold(id, ledger, related);
      case "hold_void" -> Transfer.voidHold(id, related);
      default -> throw new IllegalArgumentException(kind);
    };
  }

  private static void applyFlags(Transfer transfer, long flags) {
    if ((flags & 1) != 0) {
      transfer.keepsHold();
    }
    if ((flags & 6) != 0) {
      transfer.balanced((flags & 2) != 0 ? BalancedSide.DEBIT : BalancedSide.CREDIT);
    }
    if ((flags & 8) != 0) {
      transfer.closesAccount();
    }
  }

  private <T> void run(Request<T> request, Consumer<T> printer) {
    Outcome<T> outcome = client.call(request);
    if (outcome instanceof Outcome.Declined<T> declined) {
      printFailure(declined.failure(), "declined");
    } else if (outcome instanceof Outcome.Unresolved<T> unresolved) {
      printFailure(unresolved.failure(), "unresolved");
    } else {
      printer.accept(outcome.orThrow());
    }
  }

  private void printFailure(Failure of, String resolution) {
    put("error", nameOf(of.code())).put("resolution", resolution).put("position", of.position());
    put("recorded", of.recorded() ? 1 : 0).put("replayed", of.replayed() ? 1 : 0);
    of.posting().ifPresent(index -> put("posting", index));
    of.payment().ifPresent(index -> put("member", index));
    put("message", of.message()).endRow();
  }

  private void printReceipt(Receipt of) {
    of.movedMinor().ifPresent(moved -> put("moved", moved));
    put("replayed", of.replayed() ? 1 : 0).put("position", of.position()).endRow();
  }

  private void printHold(HoldView of) {
    put("id", of.id()).put("account", of.account()).put("amount", of.amountMinor());
    put("state", nameOf(of.state())).put("captured", of.capturedMinor()).endRow();
  }

  private void printHolds(HoldList page) {
    page.holds().forEach(this::printHold);
    put("next", page.next()).endRow();
  }

  private void printPayment(PaymentView of) {
    put("id", of.id()).put("outcome", of.refusal().map(ClientDriver::nameOf).orElse("executed"));
    put("position", of.position()).put("kind", nameOf(of.kind())).put("related", of.related());
    put("reference", of.reference()).put("code", of.code());
    for (PostingView posting : of.postings()) {
      put("account", posting.account());
      put("amount", posting.side() == Side.DEBIT ? -posting.amountMinor() : posting.amountMinor());
      posting.refundedMinor().ifPresent(refunded -> put("refunded", refunded));
    }
    for (Effect effect : of.effects()) {
      put("change", effect.changeMinor()).put("held_change", effect.heldChangeMinor());
      put("available", effect.availableMinor());
      effect.heldMinor().ifPresent(held -> put("held", held));
    }
    endRow();
  }

  private void printPage(PaymentPage page) {
    page.payments().forEach(this::printPayment);
    put("next", page.next()).endRow();
  }

  private static String nameOf(Enum<?> constant) {
    return constant.name().toLowerCase(Locale.ROOT);
  }

  private ClientDriver put(String name, Object value) {
    out.append(name).append('=').append(value).append('\t');
    return this;
  }

  private void endRow() {
    out.append('\n');
  }
}
