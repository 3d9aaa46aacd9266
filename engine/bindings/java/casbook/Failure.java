package casbook;

import java.util.Locale;
import java.util.OptionalInt;

/**
 * Why a request is declined or unresolved.
 *
 * @param message a text for people, whose wording can change
 * @param recorded whether the refusal is stored under the payment ID, so that a retry gets it again
 * @param replayed whether an earlier attempt got this refusal
 * @param position where the refusal was recorded or judged, or 0
 * @param posting the index of the posting that was the cause
 * @param payment the index of the linked transfer that was the cause
 * @param mustRetry the result of {@link Outcome#mustRetry}
 */
public record Failure(Code code, String message, boolean recorded, boolean replayed, long position,
    OptionalInt posting, OptionalInt payment, boolean mustRetry) {
  static Failure of(Code code, String detail, boolean mustRetry) {
    String message = code.name().toLowerCase(Locale.ROOT) + ": " + detail;
    return new Failure(code, message, false, false, 0,
        OptionalInt.empty(), OptionalInt.empty(), mustRetry);
  }

  static Failure read(Decoder in) {
    Code code = Code.of(in.number());
    boolean replayed = in.flag();
    long position = in.number();
    in.signed(); // time_ms
    in.text(); // detail, which is a part of the message
    boolean recorded = in.flag();
    OptionalInt posting = in.optionalInteger();
    OptionalInt payment = in.optionalInteger();
    in.signed(); // error_number
    in.number(); // reason
    in.optionalSigned(); // amount
    return new Failure(code, in.text(), recorded, replayed, position, posting, payment, in.flag());
  }
}
