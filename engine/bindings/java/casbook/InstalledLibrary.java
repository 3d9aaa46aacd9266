package casbook;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.CodeSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The native library that is installed with casbook. It refuses a jar that it cannot serve. */
final class InstalledLibrary extends NativeLibrary {
  private static final String PROPERTY = "casbook.jni";
  private static final String FILE = "libcasbook_jni.so";
  private static final String IN_PREFIX = "lib/casbook/" + FILE;

  InstalledLibrary() {
    super(new InstalledClient());
  }

  static boolean isChosen() {
    return !System.getProperty(PROPERTY, "").isEmpty();
  }

  @Override
  boolean tryLoad(List<String> problems) {
    List<Path> files = listPlaces().stream().filter(Files::exists).toList();
    for (Path file : files) {
      if (tryLoad(file.toAbsolutePath(), problems)) {
        return true;
      }
    }
    if (files.isEmpty()) {
      problems.add(isChosen() ? System.getProperty(PROPERTY) + " of " + PROPERTY + " is missing"
          : "no installation has " + IN_PREFIX + ", and " + PROPERTY + " names no such file");
    }
    return false;
  }

  private static boolean tryLoad(Path file, List<String> problems) {
    String problem;
    try {
      System.load(file.toString());
      return true;
    } catch (UnsatisfiedLinkError error) {
      problem = file + ": " + error.getMessage();
    }
    try (InputStream library = Files.newInputStream(file)) {
      loadCopy(library);
      return true;
    } catch (IOException | UnsatisfiedLinkError error) {
      problems.add(problem + " (a copy: " + error.getMessage() + ")");
      return false;
    }
  }

  private static List<Path> listPlaces() {
    if (isChosen()) {
      return List.of(Path.of(System.getProperty(PROPERTY)));
    }
    List<Path> places = new ArrayList<>();
    findPrefixOfJar().ifPresent(prefix -> places.add(prefix.resolve(IN_PREFIX)));
    for (String folder : System.getProperty("java.library.path", "").split(File.pathSeparator)) {
      if (!folder.isEmpty()) {
        places.add(new File(folder, FILE).toPath());
      }
    }
    places.add(Path.of("/usr/local", IN_PREFIX));
    places.add(Path.of("/usr", IN_PREFIX));
    return places;
  }

  /** Returns nothing for a jar outside share/java, whose surroundings may be another user's. */
  private static Optional<Path> findPrefixOfJar() {
    CodeSource source = InstalledLibrary.class.getProtectionDomain().getCodeSource();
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
