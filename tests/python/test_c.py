"""The C interface stays what c_abi.txt has. After an addition: CASBOOK_UPDATE=1 ctest -R python.c$"""
import ctypes
import os
import re
import signal
from pathlib import Path

from scene import LIBRARY, PATIENCE, ROOT, Process, Scene, main, need, payment, run

from casbook import BadArgument, LeaseLost


def read_code(header: str) -> str:
    return re.sub(r"(//|#).*", "", (ROOT / "include/casbook" / header).read_text())


def structs_in(code: str) -> dict[str, list[str]]:
    return {name: re.findall(r"(\w+)(?:\[\d+\])*[,;]", body)
            for body, name in re.findall(r"typedef struct (?:\w+ )?\{(.*?)\} (\w+);", code, re.S)}


def name_code(number: int) -> str:
    function = ctypes.CDLL(LIBRARY).casbook_code_name
    function.restype = ctypes.c_char_p
    return function(number).decode()


CODE = read_code("c.h")
ALL_CODE = CODE + read_code("c_client.h")
ABI = Path(__file__).with_name("c_abi.txt")


class C(Scene):
    def compile(self, source: Path, *more: object) -> Path:
        program = self.make_folder("/var/tmp") / source.stem
        run(need("gcc"), "-std=c99", "-pedantic", "-Wall", "-Wextra", "-Werror", "-pthread", f"-I{ROOT}/include",
            source, LIBRARY, f"-Wl,-rpath,{Path(LIBRARY).parent}", "-o", program, *more)
        return program

    def test_functions_constants_and_layouts_are_those_of_the_file(self) -> None:
        prints = [f'printf("{name} = %d\\n", {name});' for name in re.findall(r"CASBOOK_\w+", ALL_CODE)]
        for name, fields in structs_in(ALL_CODE).items():
            prints.append(f'printf("{name} %zu:", sizeof({name}));')
            prints += [f'printf(" {field}@%zu+%zu", offsetof({name}, {field}), sizeof(({name}*)0)->{field});'
                       for field in fields] + ['puts("");']
        source, prototypes = self.folder / "abi.c", self.folder / "prototypes"
        source.write_text("#include <casbook/c_client.h>\n#include <stddef.h>\n#include <stdio.h>\n"
                          f"int main(void) {{ {' '.join(prints)} }}\n")
        lines = run(self.compile(source, "-aux-info", prototypes)).stdout.splitlines()
        lines += re.findall(r"casbook/c(?:_client)?\.h.* extern (.*);", prototypes.read_text())
        if os.environ.get("CASBOOK_UPDATE"):
            ABI.write_text("\n".join(lines) + "\n")
        self.assertEqual(lines, ABI.read_text().splitlines(), __doc__)
        self.assertCountEqual(re.findall(r" T (casbook_\w+)", run("nm", "-D", LIBRARY).stdout),
                              re.findall(r"(casbook_\w+) \(", ABI.read_text()))

    def test_the_header_is_short_and_has_each_code(self) -> None:
        self.assertLessEqual(len(re.findall(r"(?m)^.*\S", CODE)), 200, "lines besides the comments")
        for number in range(300):
            if (name := name_code(number)) != "unknown":
                self.assertTrue(re.search(rf"CASBOOK_{name.upper()}={number}\b", CODE), f"c.h lacks {name}")

    def test_python_has_the_same_codes(self) -> None:
        for error in BadArgument, LeaseLost:  # It gets all other codes from the library.
            self.assertEqual(name_code(error.number), error.code)

    def test_the_boundary_holds(self) -> None:
        run(self.compile(Path(__file__).with_name("c_boundary.c")), self.folder)

    def test_requests_lists_and_forked_children(self) -> None:
        run(self.compile(Path(__file__).with_name("c_requests.c")), self.folder)

    def test_the_client_has_every_request(self) -> None:
        program = self.compile(Path(__file__).with_name("c_client_requests.c"))
        local, host = self.served_host(), self.served_host()
        for each in local, host:
            each.run("config set till app.mode=live")
        run(program, "till", local.shm)
        users = host.folder / "users"
        users.touch(0o600)
        users.write_text("default nopass pay read lease manage settings\n")
        gateway = host.start_gateway("--listen", host.gateway_endpoint, "--socket", "none", "--users", users)
        run(program, f"redis://{gateway.endpoint}", self.folder)

    def test_the_client_survives_misuse_and_lack_of_memory(self) -> None:
        run(self.compile(Path(__file__).with_name("c_client_misuse.c")), "till", self.served_host().shm)

    def test_the_example_pays_once_over_a_restart_of_the_daemon(self) -> None:
        host, pay = self.served_host(), self.compile(ROOT / "tests/examples/pay.c")
        host.run(payment(1))
        host.daemon.end(signal.SIGTERM)
        paying = Process(self, pay, "till", "order", "alice", "bob", "0.60", env=host.env)
        paying.await_words("level_unavailable")
        host.start()
        self.assertEqual(paying.wait(PATIENCE), 0, paying.said())
        self.assertEqual(run(pay, "till", "order", "alice", "bob", "0.60", env=host.env).stdout, "paid before\n")
        self.assertIn("payment_conflict", run(pay, "till", "order", "alice", "bob", "0.1", env=host.env, code=5).stderr)
        self.assertIn("insufficient", run(pay, "till", "next", "alice", "bob", "0.60", env=host.env, code=1).stderr)
        self.assertEqual(host.ask("balance till bob")[0]["available"], "0.60")


main()
