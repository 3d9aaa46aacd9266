package casbook;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;

/** The options of a client. Each method changes this object and returns it. */
public final class ClientOptions {
  private Integer level;
  private Long timeoutMs;
  private long queue = 65_536;
  private Long sessions;
  private String directory;

  /** Starts with the defaults. */
  public ClientOptions() {}

  /** Sets the level that every answer waits for. The default is {@link Level#DURABLE}. */
  public ClientOptions level(Level level) {
    this.level = Objects.requireNonNull(level, "level").number;
    return this;
  }

  /** Sets how long a request is retried, in addition to its own wait. The default is 30 s. */
  public ClientOptions timeout(Duration timeout) {
    timeoutMs = Encoder.toMillis(timeout, "timeout");
    return this;
  }

  /**
   * Sets how many requests may be open, by default 65,536. Further ones end with {@link
   * Code#BACKPRESSURE}. For {@code callAsync}, a request also counts while its dependent stages
   * run, so this bounds the threads that blocked stages can take.
   */
  public ClientOptions queue(int count) {
    queue = Encoder.checkUnsigned(count, "queue");
    return this;
  }

  long queue() {
    return queue;
  }

  /** Sets how many threads can commit to a book of this host at the same instant. */
  public ClientOptions sessions(int count) {
    sessions = Encoder.checkUnsigned(count, "sessions");
    return this;
  }

  /** Sets the directory of a book of this host. The default is /dev/shm. */
  public ClientOptions directory(Path directory) {
    this.directory = Objects.requireNonNull(directory, "directory").toString();
    return this;
  }

  void write(Encoder out) {
    out.optional(level).optionalSigned(timeoutMs).optional(queue).optional(sessions);
    out.optional(directory, (text, to) -> to.text(text, "directory"));
  }
}
