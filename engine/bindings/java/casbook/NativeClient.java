package casbook;

/**
 * The C++ client, through native.cc. Only the library's own threads call a method that blocks.
 *
 * <p>The JVM binds a class to one library, so the installed library and the jar's own have a class
 * each. An address is valid only for the library that has returned it.
 */
interface NativeClient {
  /** Blocks. Returns the encoded address of a client, or 0 followed by a failure. */
  byte[] open(byte[] arguments, int size);

  /**
   * Returns the outcome, which may overwrite the request, or null if it must be collected. The
   * request begins with its optional timeout. `lease` is 0, except for a release.
   */
  byte[] submit(long client, long tag, byte[] request, int size, long lease);

  /** Works like submit, for a request that ends when the lease is lost. */
  byte[] submitLossWait(long client, long tag, long lease);

  /** Blocks until there is an outcome or the client closes. Returns a list of tags and outcomes. */
  byte[] collect(long client, long waitMs);

  void cancel(long client, long tag);

  /** Blocks. The address stays valid. */
  void close(long client);

  void destroy(long client);

  int readLeaseState(long lease);

  long readLeaseRemainingNs(long lease);

  void destroyLease(long lease);
}
