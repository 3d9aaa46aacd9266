package casbook;

import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.Function;

/** Reads what native.cc writes, in the format of {@link Encoder}. */
final class Decoder {
  private final byte[] bytes;
  private int offset;

  Decoder(byte[] bytes) {
    this.bytes = bytes;
  }

  long number() {
    long value = 0;
    for (int shift = 0; ; shift += 7) {
      byte next = bytes[offset++];
      value |= (next & 0x7fL) << shift;
      if (next >= 0) {
        return value;
      }
    }
  }

  long signed() {
    long zigzag = number();
    return (zigzag >>> 1) ^ -(zigzag & 1);
  }

  int integer() {
    return (int) number();
  }

  boolean flag() {
    return number() != 0;
  }

  Instant time() {
    return Instant.ofEpochMilli(signed());
  }

  Optional<Instant> timeUnlessZero() {
    return Optional.of(time()).filter(time -> !time.equals(Instant.EPOCH));
  }

  String text() {
    int length = integer();
    offset += length;
    return new String(bytes, offset - length, length, StandardCharsets.UTF_8);
  }

  OptionalLong optionalSigned() {
    return flag() ? OptionalLong.of(signed()) : OptionalLong.empty();
  }

  OptionalInt optionalInteger() {
    return flag() ? OptionalInt.of(integer()) : OptionalInt.empty();
  }

  <T> Optional<T> optional(Function<Decoder, T> reader) {
    return flag() ? Optional.of(reader.apply(this)) : Optional.empty();
  }

  <T> List<T> list(Function<Decoder, T> reader) {
    List<T> items = new ArrayList<>();
    for (int left = integer(); left > 0; left--) {
      items.add(reader.apply(this));
    }
    return List.copyOf(items);
  }

  /** Bytes that are left show that the table has a field which the jar does not read. */
  void expectEnd() {
    if (offset != bytes.length) {
      throw new IllegalStateException("the native library has sent an unknown field");
    }
  }

  Outcome<?> outcome(Connection connection) {
    return switch (Resolution.of(number())) {
      case PAID -> new Outcome.Paid<>(answer(connection));
      case DECLINED -> new Outcome.Declined<>(Failure.read(this));
      case UNRESOLVED -> new Outcome.Unresolved<>(Failure.read(this));
    };
  }

  private Map<String, String> settings() {
    Map<String, String> values = new TreeMap<>();
    for (int left = integer(); left > 0; left--) {
      values.put(text(), text());
    }
    return Collections.unmodifiableMap(values);
  }

  private Object answer(Connection connection) {
    AnyAnswer type = AnyAnswer.of(number());
    return switch (type) {
      case DONE -> null;
      case PAID -> Receipt.read(this);
      case VECTOR_PAID -> list(Receipt::read);
      case HELD_LEASE -> connection.keepLease(number(), list(Fence::read));
      default -> view(type);
    };
  }

  private Object view(AnyAnswer type) {
    return switch (type) {
      case ACCOUNT_VIEW -> AccountView.read(this);
      case HOLD_VIEW -> HoldView.read(this);
      case HOLD_LIST -> new HoldList(list(HoldView::read), text());
      case PAYMENT_VIEW -> PaymentView.read(this);
      case PAYMENT_PAGE -> new PaymentPage(list(PaymentView::read), text());
      case SETTINGS_VIEW -> settings();
      default -> throw new IllegalStateException(type + " is not the answer to a read");
    };
  }
}
