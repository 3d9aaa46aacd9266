package casbook.junit;

import casbook.Client;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A small, empty book with a real daemon and a gateway. It needs the command {@code casbook} on the
 * PATH. An instance field gives each test its own book, unless the class has the lifecycle
 * PER_CLASS. A static field gives the class one book.
 *
 * <pre>
 * &#64;RegisterExtension final TemporaryBook book = new TemporaryBook();
 * </pre>
 */
public final class TemporaryBook
    implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
  // The classes and tests that are using the book. They may run in parallel.
  private final Set<ExtensionContext> users = new HashSet<>();
  private Process script;
  private volatile String name;
  private volatile String url;
  private volatile Client client;

  /** Starts nothing before JUnit runs a test. */
  public TemporaryBook() {}

  /** Returns the book's name, for {@link Client#open} and for the command. */
  public String name() {
    return whileServed(name);
  }

  /** Returns the URL of the gateway, whose only user may do everything. */
  public String url() {
    return whileServed(url);
  }

  /** Returns a client, which is closed with the book. */
  public Client client() {
    return whileServed(client);
  }

  @Override
  public void beforeAll(ExtensionContext context) throws IOException {
    start(context);
  }

  @Override
  public void beforeEach(ExtensionContext context) throws IOException {
    start(context);
  }

  @Override
  public void afterEach(ExtensionContext context) throws IOException {
    stop(context);
  }

  @Override
  public void afterAll(ExtensionContext context) throws IOException {
    stop(context);
  }

  private synchronized void start(ExtensionContext context) throws IOException {
    users.add(context);
    if (script != null) {
      return;
    }
    try {
      serve();
    } finally {
      if (client == null) {
        remove();
      }
    }
  }

  private void serve() throws IOException {
    script = new ProcessBuilder("sh", "-c", readScript(), "temporary_book", "/dev/shm")
        .redirectErrorStream(true).start();
    BufferedReader output = script.inputReader(StandardCharsets.UTF_8);
    String first = String.valueOf(output.readLine());
    String[] words = first.split(" ", 3);
    if (!words[0].equals("serving")) {
      throw new IOException(first + "\n" + output.lines().collect(Collectors.joining("\n")));
    }
    name = words[1];
    url = words[2];
    client = Client.open(url);
  }

  private synchronized void stop(ExtensionContext context) throws IOException {
    users.remove(context);
    if (users.isEmpty()) {
      remove();
    }
  }

  private void remove() throws IOException {
    if (script == null) {
      return;
    }
    if (client != null) {
      client.close();
    }
    name = null;
    url = null;
    client = null;
    script.getOutputStream().close();
    script.onExit().join();
    script = null;
  }

  private static String readScript() throws IOException {
    try (InputStream text = TemporaryBook.class.getResourceAsStream("temporary_book.sh")) {
      return new String(text.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  private static <T> T whileServed(T value) {
    if (value == null) {
      throw new IllegalStateException(
          "the book exists only during a test, in a field with @RegisterExtension");
    }
    return value;
  }
}
