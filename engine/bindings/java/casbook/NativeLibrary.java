package casbook;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** One of the two native libraries that a class loader can have. Only platform threads use it. */
abstract class NativeLibrary {
  /** The class that the library is loaded for. JNI_OnLoad reads it. */
  static Class<?> target;

  private static final NativeLibrary INSTALLED = new InstalledLibrary();
  private static final NativeLibrary BUNDLED = new BundledLibrary();

  private final NativeClient client;
  private boolean isLoaded;

  /** An open native client. */
  record Opened(NativeClient library, long address) {}

  NativeLibrary(NativeClient client) {
    this.client = client;
  }

  /**
   * Opens the book with the first library that loads and knows its format. A URL prefers the jar's
   * own library, which no change of the host affects. A name prefers the installed one, which is
   * upgraded together with the daemon.
   */
  static Opened open(String book, Encoder arguments) {
    List<String> problems = new ArrayList<>();
    Failure misfit = null;
    for (NativeLibrary library : listCandidates(book)) {
      if (!library.ensureLoaded(problems)) {
        continue;
      }
      Decoder in = new Decoder(library.client.open(arguments.bytes(), arguments.size()));
      long address = in.number();
      if (address != 0) {
        return new Opened(library.client, address);
      }
      Failure failure = Failure.read(in);
      if (failure.code() != Code.FORMAT_OLDER && failure.code() != Code.FORMAT_NEWER) {
        throw new CasbookException(failure);
      }
      misfit = misfit == null ? failure : misfit;
    }
    if (misfit != null) {
      throw new CasbookException(misfit);
    }
    throw new UnsatisfiedLinkError(
        "casbook " + Release.VERSION + " has no native library: " + String.join("; ", problems));
  }

  /** Returns whether it has loaded the library. Otherwise it adds the reasons to the list. */
  abstract boolean tryLoad(List<String> problems);

  /** The JVM lets only one class loader load a file, and a redeployment makes a new loader. */
  static void loadCopy(InputStream library) throws IOException {
    Path folder = Files.createTempDirectory("casbook-").toAbsolutePath();
    Path copy = folder.resolve("libcasbook_jni.so");
    try {
      Files.copy(library, copy);
      System.load(copy.toString());
    } finally {
      Files.deleteIfExists(copy);
      Files.deleteIfExists(folder);
    }
  }

  private static List<NativeLibrary> listCandidates(String book) {
    // A tool that relocates the package would also rewrite its name in a plain literal.
    if (!NativeLibrary.class.getPackageName().equals(String.join("", "cas", "book"))) {
      throw new UnsatisfiedLinkError("the native library needs these classes in their own package,"
          + " so do not relocate them to " + NativeLibrary.class.getPackageName());
    }
    if (InstalledLibrary.isChosen()) {
      return List.of(INSTALLED);
    }
    return book.contains("://") ? List.of(BUNDLED, INSTALLED) : List.of(INSTALLED, BUNDLED);
  }

  private boolean ensureLoaded(List<String> problems) {
    synchronized (NativeLibrary.class) {
      target = client.getClass();
      isLoaded = isLoaded || tryLoad(problems);
      return isLoaded;
    }
  }
}
