"""The client in Debian's Tomcat, gunicorn and FastAPI, and the temporary books of JUnit and pytest."""
import os
import shutil
import signal
import sys
import urllib.error
import urllib.request
import zipfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from scene import BUILD, METRICS_PORT, PATIENCE, Process, Scene, main, need, own_address, run, until
from shipped import BARE_ENV, INSTALLED_JNI, Deployment, compile_java, find_jar, install_wheel

TOMCAT = Path("/usr/share/tomcat10")
SERVLET = """
import casbook.*;
import jakarta.servlet.http.*;

@jakarta.servlet.annotation.WebServlet(value = "/pay", loadOnStartup = 1)
public class App extends HttpServlet {
  private Client client;

  @Override
  public void init() {
    var options = new ClientOptions().directory(java.nio.file.Path.of(System.getProperty("books")));
    client = Client.open(System.getProperty("book"), options);
    client.call(Request.acquireLease(getServletContext().getContextPath()).ttl(java.time.Duration.ofHours(1))).orThrow();
  }

  @Override
  protected void doGet(HttpServletRequest request, HttpServletResponse response) throws java.io.IOException {
    System.gc();  // This unloads the earlier deployments.
    client.call(Transfer.payment(request.getQueryString(), "EUR").debitMinor("bank", 100).creditMinor("alice", 100)).orThrow();
    response.getOutputStream().write(getClass().getResourceAsStream("/release").readAllBytes());
  }

  @Override
  public void destroy() {
    client.close();
  }
}
"""
SERVER_XML = """<Server port="-1"><Service name="Catalina"><Connector address="{address}" port="{port}"/>
<Engine name="Catalina" defaultHost="localhost" backgroundProcessorDelay="1"><Host name="localhost" appBase="webapps"/>
</Engine></Service></Server>"""
FASTAPI_APP = """
import asyncio, os, time
from casbook import AsyncClient, Client, Transfer
from fastapi import Depends, FastAPI
from fastapi.responses import PlainTextResponse, StreamingResponse

app = FastAPI(default_response_class=PlainTextResponse)
client, async_client = Client(os.environ["BOOK"]), AsyncClient(os.environ["BOOK"])
lock = client.lock("payouts", ttl=3600)
inside = set()

def pay(id, lease):
    inside.add(id)
    time.sleep(0.03)
    client.pay(Transfer(id, "EUR").debit("bank", 100).credit("alice", 100).guard(lease))
    count = len(inside)
    inside.remove(id)
    return f"{count} {lease.fence.token}"

def in_block():
    with lock as lease:
        yield lease

def by_hand():
    lock.acquire()
    try:
        yield lock.lease
    finally:
        if lock.held:
            lock.release()

async def in_async_block():
    async with async_client.lock("payouts", ttl=3600) as lease:
        yield lease

for path, dependency in ("/block", in_block), ("/by-hand", by_hand), ("/async", in_async_block):
    @app.get(path)
    async def pay_in_task(id: str, lease=Depends(dependency)):
        return await asyncio.to_thread(pay, id, lease)

@app.get("/block-and-thread")
def pay_in_thread(id: str, lease=Depends(in_block)):
    return pay(id, lease)

@app.get("/stream")
def stream(id: str):
    def write():
        with lock:
            yield " "
            with lock as lease:
                yield pay(id, lease)
    return StreamingResponse(write())

@app.get("/in-loop")
async def in_loop():
    try:
        with lock:
            return "locked"
    except RuntimeError as error:
        return str(error)
"""
WSGI_APP = """
import os, time
from casbook import Client, Transfer

client = Client(os.environ["BOOK"])
lock = client.lock("payouts")
with lock:
    client.read_account("alice")

def pay(id):
    with lock as lease:
        time.sleep(0.01)
        client.pay(Transfer(id, "EUR").debit("bank", 100).credit("alice", 100).guard(lease))

def app(request, respond):
    if os.environ["WORKER"] == "gevent":
        import gevent
        gevent.get_hub().threadpool.apply(pay, [request["QUERY_STRING"]])
    else:
        pay(request["QUERY_STRING"])
    respond("200 OK", [])
    return [b"%d" % os.getpid()]
"""
PYTEST_TESTS = """
import pytest, time
from casbook import Client, Transfer

pytest_plugins = ["casbook.testing"]

@pytest.mark.parametrize("amount", [1, 2])
def test_each_test_has_an_empty_book_with_a_daemon(casbook_book, amount):
    print("book", casbook_book.name)
    client = casbook_book.client
    client.open_ledger("EUR", 2)
    client.open_account("bank", "EUR", min_available=None)
    client.pay(Transfer.hold("hold", "EUR", 0.01).debit("bank", amount))
    with Client(casbook_book.name) as by_name:
        while by_name.read_account("bank").held:
            time.sleep(0.02)
        assert [line.kind for line in next(by_name.statement("bank")).items] == ["hold", "hold_expiry"]

def test_that_hangs(casbook_book):
    print("book", casbook_book.name, flush=True)
    time.sleep(600)
"""
JUNIT_TESTS = """
import casbook.*;
import casbook.junit.TemporaryBook;
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.extension.RegisterExtension;

public class App {
  @RegisterExtension static final TemporaryBook SHARED = new TemporaryBook();
  @RegisterExtension final TemporaryBook own = new TemporaryBook();

  @RepeatedTest(2)
  void onlyTheStaticBookRemembers(RepetitionInfo info) {
    for (TemporaryBook book : new TemporaryBook[] {SHARED, own}) {
      System.out.println("book " + book.name());
      book.client().call(Request.openLedger("EUR", 2)).orThrow();
      book.client().call(Request.openAccount("bank", "EUR").bounds(Bounds.NONE)).orThrow();
      try (Client byName = Client.open(book.name())) {
        Transfer hold = Transfer.hold("hold", "EUR", Transfer.HOLD_FOREVER).debitMinor("bank", 1);
        Assertions.assertEquals(book == SHARED && info.getCurrentRepetition() == 2, byName.call(hold).orThrow().replayed());
        Assertions.assertEquals(1, byName.call(Request.readStatement("bank")).orThrow().payments().size());
      }
    }
  }

  abstract static class Base {
    @RegisterExtension static final TemporaryBook BOOK = new TemporaryBook();
    static final java.util.concurrent.CyclicBarrier BOTH_RUN = new java.util.concurrent.CyclicBarrier(2);

    @Test
    void theBookOutlastsTheOtherClass() throws Exception {
      Thread.sleep(BOTH_RUN.await() == 0 ? 500 : 0);  // The class that has come first ends first.
      BOOK.client().call(Request.openLedger("EUR", 2)).orThrow();
    }
  }

  public static class One extends Base {}

  public static class Other extends Base {}
}
"""


class Server(Deployment):
    def setUp(self):
        super().setUp()
        self.address = own_address()

    def get(self, path):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{self.address}:{METRICS_PORT}{path}", timeout=PATIENCE) as answer:
            return answer.read().decode()

    def try_get(self, path):
        try:
            return self.get(path)
        except (urllib.error.URLError, ConnectionError):
            return None


class Tomcat(Server):
    def deploy(self, name, release):
        with zipfile.ZipFile(self.app / "next.war", "w") as war:
            war.write(self.app / "classes/App.class", "WEB-INF/classes/App.class")
            war.writestr("WEB-INF/classes/release", release)
            war.write(find_jar(), "WEB-INF/lib/casbook.jar")
        (self.app / "next.war").rename(self.app / f"webapps/{name}.war")

    def redeploy_beside_another_application(self, book, *options):
        if not TOMCAT.exists():
            self.skipTest("tomcat10-common is missing")
        compile_java(self.app / "classes", SERVLET, find_jar(), TOMCAT / "lib/servlet-api.jar")
        for name in "conf", "webapps", "temp":
            (self.app / name).mkdir()
        (self.app / "conf/server.xml").write_text(SERVER_XML.format(address=self.address, port=METRICS_PORT))
        self.deploy("other", "0")
        tomcat = Process(self, "java", "-XX:TieredStopAtLevel=1", f"-Dcatalina.home={TOMCAT}", f"-Dcatalina.base={self.app}",
                         f"-Djava.io.tmpdir={self.app}/temp", f"-Dbook={book}", f"-Dbooks={self.host.shm}", *options,
                         "-cp", f"{TOMCAT}/bin/bootstrap.jar:{TOMCAT}/bin/tomcat-juli.jar",
                         "org.apache.catalina.startup.Bootstrap", "start", env=BARE_ENV)
        for release in "123":
            self.deploy("shop", release)
            until(lambda: self.try_get(f"/shop/pay?shop-{release}") == release, tomcat.said)
            until(lambda: self.try_get(f"/other/pay?other-{release}") == "0", tomcat.said)
        self.assertEqual(self.available(), "6.00")
        self.assertEqual(list((self.app / "temp").iterdir()), [])
        self.assertNotRegex(tomcat.said(), "UnsatisfiedLink|lease_held")
        return Path(f"/proc/{tomcat.pid}/maps").read_text()

    def test_the_bundled_library_serves_each_deployment(self):
        self.assertNotIn("libcasbook.so", self.redeploy_beside_another_application(self.tls_url))

    def test_the_installed_library_serves_each_deployment(self):
        maps = self.redeploy_beside_another_application("till", f"-Dcasbook.jni={INSTALLED_JNI}/libcasbook_jni.so")
        self.assertIn("libcasbook.so", maps)


class Gunicorn(Server):
    def test_preloaded_workers_share_a_lock_and_pay(self):
        program = need("/usr/bin/gunicorn")
        (self.app / "shop.py").write_text(WSGI_APP)
        env = BARE_ENV | {"PYTHONPATH": install_wheel(self.app), "CASBOOK_DIR": self.host.shm}
        cases = ("sync", "till"), ("gthread", self.tls_url), ("gevent", self.url)
        for worker, book in cases:
            server = Process(self, program, "--preload", "--workers=2", f"--worker-class={worker}", "--max-requests=8",
                             *["--threads=4"] * (worker == "gthread"), f"--bind={self.address}:{METRICS_PORT}", "shop:app",
                             cwd=self.app, env=env | {"BOOK": book, "WORKER": worker})
            with ThreadPoolExecutor(6) as pool:
                # A worker that is replaced may drop a connection, and the ID makes the retry safe.
                workers = set(pool.map(lambda n: until(lambda: self.try_get(f"/?{worker}-{n}"), server.said), range(40)))
            self.assertNotIn(str(server.pid), workers)
            self.assertNotIn("casbook.", server.said())
            server.end()
            until(lambda: not run("pgrep", "--session", server.pid, "--runstates", "R,S,D", code=None).stdout)
        self.assertEqual(self.available(), "120.00")


class FastApi(Server):
    def test_requests_exclude_each_other_however_they_take_the_lock(self):
        if run(sys.executable, "-c", "import fastapi, uvicorn", code=None).returncode != 0:
            self.skipTest("FastAPI or uvicorn is missing")
        (self.app / "shop.py").write_text(FASTAPI_APP)
        env = BARE_ENV | {"PYTHONPATH": install_wheel(self.app), "BOOK": self.url}
        server = Process(self, sys.executable, "-m", "uvicorn", "--host", self.address, "--port", METRICS_PORT, "shop:app",
                         cwd=self.app, env=env)
        self.assertIn("block the event loop", until(lambda: self.try_get("/in-loop"), server.said))
        ways = "block", "block-and-thread", "by-hand", "async", "stream"
        with ThreadPoolExecutor(6) as pool:
            answers = list(pool.map(lambda n: self.get(f"/{ways[n // 8]}?id={n}").split(), range(8 * len(ways))))
        self.assertEqual({inside for inside, _ in answers}, {"1"}, server.said())
        self.assertEqual(len({token for _, token in answers}), len(answers))
        self.assertEqual(self.available(), "40.00")
        until(lambda: self.host.ask("lease list till") == [])
        self.assertNotIn("Traceback", server.said())


class TemporaryBooks(Scene):
    def setUp(self):
        self.folder = self.make_folder("/var/tmp")
        self.env = {"PATH": f"{BUILD}:{BARE_ENV['PATH']}"}

    def expect_removed(self, said, count):
        names = {line.split("book ")[1] for line in said.splitlines() if "book test-book-" in line}
        self.assertEqual(len(names), count, said)
        for name in names:
            until(lambda: not [entry for entry in os.listdir("/dev/shm") if name in entry.lower()])
            self.assertEqual(run("pgrep", "-if", name, code=None).stdout, "")

    def test_pytest(self):
        if run(sys.executable, "-c", "import pytest", code=None).returncode:
            self.skipTest("pytest is missing")
        (self.folder / "test_shop.py").write_text(PYTEST_TESTS)
        pytest = sys.executable, "-m", "pytest", "-s", self.folder, "-k"
        env = self.env | {"PYTHONPATH": install_wheel(self.folder)}
        self.expect_removed(run(*pytest, "empty", env=env).stdout, 2)
        hanging = Process(self, *pytest, "hangs", env=env)
        hanging.await_words("book test-book-")
        hanging.send_signal(signal.SIGKILL)
        self.expect_removed(hanging.said(), 1)
        if not shutil.which("casbook", path=BARE_ENV["PATH"]):
            self.assertIn("needs the command casbook", run(*pytest, "empty", env=env | BARE_ENV, code=1).stdout)

    def test_junit(self):
        jars = [find_jar(), find_jar("casbook-junit"), "/usr/share/java/picocli.jar"]
        for pattern in "junit-jupiter-*", "junit-platform-*", "opentest4j*", "apiguardian-api*":
            jars += [jar for jar in Path("/usr/share/java").glob(pattern) if "standalone" not in jar.name]
        compile_java(self.folder, JUNIT_TESTS, *jars)
        junit = ("java", "-XX:TieredStopAtLevel=1", "-cp", ":".join(map(str, [self.folder, *jars])),
                 "org.junit.platform.console.ConsoleLauncher", "--fail-if-no-tests")
        self.expect_removed(run(*junit, "--select-class=App", env=self.env).stdout, 3)
        parallel = "enabled=true", "mode.classes.default=concurrent", "config.strategy=fixed", "config.fixed.parallelism=2"
        run(*junit, "--select-class=App$One", "--select-class=App$Other",
            *(f"--config=junit.jupiter.execution.parallel.{each}" for each in parallel), env=self.env)


main()
