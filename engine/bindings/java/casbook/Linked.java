package casbook;

import java.util.List;

/** The request of {@link Request#linked}. Like its transfers, it can be compared and printed. */
final class Linked extends Request<List<Receipt>> {
  private final List<Transfer> transfers;

  Linked(List<Transfer> transfers) {
    super(AnyRequest.LINKED);
    this.transfers = List.copyOf(transfers);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Linked linked && transfers.equals(linked.transfers);
  }

  @Override
  public int hashCode() {
    return transfers.hashCode();
  }

  @Override
  public String toString() {
    return "Linked" + transfers;
  }

  @Override
  void write(Encoder out) {
    out.list(transfers, Transfer::write);
  }
}
