package casbook;

/** The C++ client, through native.cc. Only the library's own threads call a method that blocks. */
final class Native {
  private Native() {}

  /** Blocks. Returns the encoded address of a client, or 0 followed by a failure. */
  static native byte[] open(byte[] arguments, int size);

  /** Returns the outcome, which may overwrite the request, or null if it must be collected. */
  static native byte[] submit(long client, long tag, byte[] request, int size);

  /** Works like submit, for a request that ends when the lease is lost. */
  static native byte[] submitLossWait(long client, long tag, long lease);

  /** Blocks until there is an outcome or the client closes. Returns a list of tags and outcomes. */
  static native byte[] collect(long client, long waitMs);

  static native void cancel(long client, long tag);

  /** Blocks. The address stays valid. */
  static native void close(long client);

  static native void destroy(long client);

  static native int readLeaseState(long lease);

  static native long readLeaseRemainingNs(long lease);

  static native void destroyLease(long lease);
}
