package casbook;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** The native library inside the jar of the Maven repository. */
final class BundledLibrary extends NativeLibrary {
  private static final String FOLDER = "/META-INF/casbook/";

  BundledLibrary() {
    super(new BundledClient());
  }

  @Override
  boolean tryLoad(List<String> problems) {
    try (InputStream platform = openResource("platform.txt");
         InputStream library = openResource("libcasbook_bundle.so")) {
      if (platform == null || library == null) {
        problems.add("this jar carries none, unlike the one in the Maven repository");
        return false;
      }
      String[] words = new String(platform.readAllBytes(), StandardCharsets.UTF_8).split("\\s");
      return tryLoad(library, words[0], words[1], problems);
    } catch (IOException failure) {
      problems.add("the jar's library cannot be unpacked into java.io.tmpdir: " + failure);
      return false;
    }
  }

  private static boolean tryLoad(InputStream library, String architecture, String glibc,
      List<String> problems) throws IOException {
    String need =
        "the jar's library needs Linux on " + architecture + " with glibc " + glibc + " or later";
    String here = System.getProperty("os.name") + " on "
        + System.getProperty("os.arch").replace("amd64", "x86_64");
    if (!here.equals("Linux on " + architecture)) {
      problems.add(need + ", but this is " + here);
      return false;
    }
    try {
      loadCopy(library);
      return true;
    } catch (UnsatisfiedLinkError error) {
      problems.add(need + ", and a java.io.tmpdir without noexec (" + error.getMessage() + ")");
      return false;
    }
  }

  private static InputStream openResource(String name) {
    return BundledLibrary.class.getResourceAsStream(FOLDER + name);
  }
}
