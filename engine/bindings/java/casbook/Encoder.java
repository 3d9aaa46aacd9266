package casbook;

import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;

/**
 * Writes a request in the encoding of service/requests/flat.h, with the fields of its row in
 * table.h. Amounts, times and durations are signed, and all other numbers are not.
 */
final class Encoder {
  private static final int NUMBER_BYTES_MAX = 10;
  private static final int NANOS_PER_MILLI = 1_000_000;

  private byte[] bytes = new byte[192]; // A capture with a fee and a reference fits.
  private int size;

  /** Checks that a value fits into the client's 32 bits without a sign. */
  static long checkUnsigned(long value, String field) {
    if (value >>> Integer.SIZE != 0) {
      throw new IllegalArgumentException(field + ": expected 0 to 4294967295, got " + value);
    }
    return value;
  }

  /** Rounds away from 0, which often means "none", and saturates. */
  static long toMillis(Duration time, String field) {
    Objects.requireNonNull(time, field);
    try {
      long millis = time.abs().plusNanos(NANOS_PER_MILLI - 1).toMillis();
      return time.isNegative() ? -millis : millis;
    } catch (ArithmeticException overflow) {
      return time.isNegative() ? Long.MIN_VALUE : Long.MAX_VALUE;
    }
  }

  static long toMillis(Instant time, String field) {
    return toMillis(Duration.between(Instant.EPOCH, Objects.requireNonNull(time, field)), field);
  }

  byte[] bytes() {
    return bytes;
  }

  int size() {
    return size;
  }

  Encoder number(long value) {
    reserve(NUMBER_BYTES_MAX);
    long rest = value;
    while (rest >>> 7 != 0) {
      put((int) rest | 0x80);
      rest >>>= 7;
    }
    put((int) rest);
    return this;
  }

  Encoder signed(long value) {
    return number((value << 1) ^ (value >> (Long.SIZE - 1)));
  }

  Encoder flag(boolean value) {
    return number(value ? 1 : 0);
  }

  Encoder optional(Number value) {
    return value == null ? flag(false) : flag(true).number(value.longValue());
  }

  Encoder optionalSigned(Long value) {
    return value == null ? flag(false) : flag(true).signed(value);
  }

  <T> Encoder optional(T value, BiConsumer<T, Encoder> writer) {
    flag(value != null);
    if (value != null) {
      writer.accept(value, this);
    }
    return this;
  }

  <T> Encoder list(List<T> items, BiConsumer<T, Encoder> writer) {
    int count = items.size();
    number(count);
    for (int i = 0; i < count; i++) {
      writer.accept(items.get(i), this);
    }
    return this;
  }

  Encoder text(String text, String field) {
    int length = Objects.requireNonNull(text, field).length();
    int start = size;
    number(length).reserve(length);
    for (int i = 0; i < length; i++) {
      char unit = text.charAt(i);
      if (unit >= 0x80) {
        size = start;
        return textBeyondAscii(text);
      }
      bytes[size + i] = (byte) unit;
    }
    size += length;
    return this;
  }

  /**
   * Encodes a lone surrogate like any other code point, so that the client refuses it as invalid
   * UTF-8. String.getBytes would write "?", and so give different payments the same ID.
   */
  private Encoder textBeyondAscii(String text) {
    int length = Math.toIntExact(text.codePoints().mapToLong(Encoder::countUtf8Bytes).sum());
    number(length).reserve(length);
    text.codePoints().forEachOrdered(this::putCodePoint);
    return this;
  }

  private static int countUtf8Bytes(int point) {
    if (point < 0x800) {
      return point < 0x80 ? 1 : 2;
    }
    return point < 0x10000 ? 3 : 4;
  }

  private void putCodePoint(int point) {
    int count = countUtf8Bytes(point);
    int marker = count == 1 ? 0 : 0xff00 >> count;
    put(marker | (point >> (6 * (count - 1))));
    for (int shift = 6 * (count - 2); shift >= 0; shift -= 6) {
      put(0x80 | ((point >> shift) & 0x3f));
    }
  }

  private void put(int lowByte) {
    bytes[size++] = (byte) lowByte;
  }

  private void reserve(int count) {
    if (count > bytes.length - size) {
      bytes = Arrays.copyOf(bytes, Math.max(Math.addExact(size, count), 2 * bytes.length));
    }
  }
}
