"""The Java library, through tests/java/ClientDriver.java."""
from scene import BUILD

from clients import DrivenClient

CLASSES = BUILD / "tests/java/classes"


class JavaClient(DrivenClient):
    """It opens the book by name only, because the binding treats a URL alike."""

    name = "java"
    driver = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData",
              "-cp", f"{CLASSES}:{BUILD}/java/share/java/casbook.jar", "ClientDriver"]


JAVA_CLIENTS = (JavaClient,) if CLASSES.exists() else ()  # Otherwise CTest lists java.all as skipped.
