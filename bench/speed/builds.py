"""Finds the parts of a build or an installation of casbook, from the path of its command."""
import os
import shutil
from pathlib import Path

from bench.speed.rows import Measure, Row, Way
from harness.process import run


def choose_library(program: Path, driver: Path) -> dict[str, str] | None:
    """Returns the environment in which the driver loads this build's library, or None if it cannot load it."""
    folders = [program.parent / "engine", program.parent.parent / "lib", *program.parent.parent.glob("lib/*-linux-*")]
    folder = next((each for each in folders if any(each.glob("libcasbook.so.*"))), None)
    if not folder:
        return None
    environment = {**os.environ, "LD_LIBRARY_PATH": str(folder)}
    links = run("ldd", "-r", driver, code=None, env=environment)
    is_loaded = f"=> {folder}/libcasbook" in links.stdout and "undefined symbol" not in links.stdout + links.stderr
    return environment if is_loaded else None


def find_jar(program: Path) -> Path | None:
    jars = (prefix / "share/java/casbook.jar" for prefix in (program.parent / "java", program.parent.parent))
    return next((jar for jar in jars if jar.exists()), None)


def find_obstacle(row: Row, program: Path, driver: Path) -> str:
    """Returns why this build cannot take part in the row, or an empty text."""
    if row.way in (Way.NAME, Way.JAVA, Way.LIBRARY) and not choose_library(program, driver):
        return "the driver cannot load its library"
    if row.way is Way.JAVA and (not find_jar(program) or not shutil.which("javac")):
        return "its jar or the JDK is missing"
    if row.measure is Measure.INSTRUCTIONS and not shutil.which("valgrind"):
        return "valgrind is not installed"
    return ""
