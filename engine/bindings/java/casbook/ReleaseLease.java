package casbook;

/** The request of {@link Request#releaseLease}. */
final class ReleaseLease extends Request<Void> {
  private final Lease lease;

  ReleaseLease(Lease lease) {
    super(AnyRequest.RELEASE_LEASE);
    this.lease = lease;
  }

  Lease lease() {
    return lease;
  }

  @Override
  void write(Encoder out) {
    // The connection passes the address of the lease beside the bytes.
  }
}
