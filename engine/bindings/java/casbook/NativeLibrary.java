package casbook;

import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.security.CodeSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Finds and loads the JNI library, which refuses a jar that it cannot serve. */
final class NativeLibrary {
  private static final String PROPERTY = "casbook.jni";
  private static final String IN_PREFIX = "lib/casbook/libcasbook_jni.so";

  private static boolean isLoaded;

  private NativeLibrary() {}

  /** Runs on platform threads only, so the monitor pins no virtual thread. */
  static synchronized void load() {
    if (isLoaded) {
      return;
    }
    List<String> problems = new ArrayList<>();
    for (Runnable attempt : listAttempts()) {
      try {
        attempt.run();
        isLoaded = true;
        return;
      } catch (UnsatisfiedLinkError error) {
        problems.add(error.getMessage());
      }
    }
    throw new UnsatisfiedLinkError("Install casbook " + Release.VERSION + ", or set the property "
        + PROPERTY + " to the path of its libcasbook_jni.so: " + String.join("; ", problems));
  }

  private static List<Runnable> listAttempts() {
    String chosen = System.getProperty(PROPERTY);
    if (chosen != null) {
      return List.of(fromFile(Path.of(chosen)));
    }
    List<Runnable> attempts = new ArrayList<>();
    findPrefixOfJar().ifPresent(prefix -> attempts.add(fromFile(prefix.resolve(IN_PREFIX))));
    attempts.add(() -> System.loadLibrary("casbook_jni"));
    attempts.add(fromFile(Path.of("/usr/local", IN_PREFIX)));
    attempts.add(fromFile(Path.of("/usr", IN_PREFIX)));
    return attempts;
  }

  private static Runnable fromFile(Path file) {
    return () -> System.load(file.toAbsolutePath().toString());
  }

  /** Returns nothing for a jar outside share/java, whose surroundings may be another user's. */
  private static Optional<Path> findPrefixOfJar() {
    CodeSource source = NativeLibrary.class.getProtectionDomain().getCodeSource();
    if (source == null || source.getLocation() == null
        || !"file".equals(source.getLocation().getProtocol())) {
      return Optional.empty();
    }
    try {
      return Optional.ofNullable(Path.of(source.getLocation().toURI()).toRealPath().getParent())
          .filter(folder -> folder.endsWith("share/java"))
          .map(folder -> folder.getParent().getParent());
    } catch (IOException | URISyntaxException | IllegalArgumentException unusable) {
      return Optional.empty();
    }
  }
}
