package casbook;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A payment of the past.
 *
 * @param refusal the recorded refusal, which only {@link Request#findPayment} returns
 * @param item identifies an event of a subscription, together with the position
 * @param postings empty if the host no longer has the record, and then the rest is not set
 * @param related the ID of the hold, or of the refunded payment
 * @param user the gateway's user who has paid
 * @param counterparty the account in another group of a sharded deployment
 * @param effects the effects on the account of a statement, or on the followed accounts
 */
public record PaymentView(String id, Optional<Code> refusal, long position, int item, Instant time,
    List<PostingView> postings, PaymentKind kind, String related, String reference, long code,
    long userData0, long userData1, String user, String counterparty, List<Effect> effects) {
  static PaymentView read(Decoder in) {
    PaymentView view = new PaymentView(in.text(), in.optional(from -> Code.of(from.number())),
        in.number(), in.integer(), in.time(), in.list(PostingView::read),
        PaymentKind.of(in.number()), in.text(), in.text(), in.number(), in.number(), in.number(),
        in.text(), in.text(), in.list(Effect::read));
    in.number(); // counterparty_group
    return view;
  }
}
