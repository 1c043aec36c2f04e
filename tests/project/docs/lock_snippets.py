"""Finds the blocks of the documentation that take a lock, and turns them into commands.

A lock is anything that is held and has a guard: also a semaphore's slot, a leadership, a part or a reboot slot.
"""
import dataclasses
import re
import subprocess
import sys

from page import TREE, all_blocks

ACQUIRE = re.compile(r"""
    ctl\b.*\s(lock|rwlock|semaphore|elect|partition)\s(?!.*--(show|listen))     # conclavectl, etcdctl and locksmithctl
  | /acquire\b | /lock/lock\b | /campaign\b | partition/join                    # JSON
  | \bput\ lock/                                                                # a lock that is made by hand
  | (?:[._]|->|::)\w*(lock|acquire|mutex|semaphore|election|campaign|lead|partitions)(?:_\w+|\ \w+)?[({]   # the libraries
""", re.X | re.I)
GUARD = re.compile(r"--guard\b|conclave.guard|\bguards? ?=|\bguard\(", re.I)
# The verbs of conclavectl run the command after "--" under the lock. Here each such command writes the key work/NAME.
COMMAND = re.compile(r"(conclavectl .*\b(?:lock|rwlock|semaphore|elect|partition) (\S+) .*?--) (?!sh )[^#\n]*")

# What would take long, or needs more than one member in an empty directory.
REPLACEMENTS = {
    "./dev up": "true",
    "timeout 3 conclavectl watch": "true",
    "kill -9 $(cat build/cluster/$LEADER.pid)": "true",
    "conclavectl setup user cluster shop": "true",
    "--connection cluster/users/shop/connection.toml ": "",
    "lease grant 10 ": "lease grant 600 ",
    "sleep 12": "conclavectl lease revoke $LEASE",
    "ttl=2)": "ttl=600)",
    "time.sleep(3)": "pass",
    # A container may have no /etc/machine-id.
    'group(*client, "web")': 'group(*client, "web", {.machine = "m1"})',
    '"web", NULL, &group': '"web", &(conclave_reboot_options){.struct_size = sizeof(conclave_reboot_options), .machine = "m1"}, &group',
    "needs_reboot()": "true",
    "reboot_machine()": 'put_and_exit("rebooted")',
    "conclave::testing::Cluster::start({.members = 3})": "std::optional(TestCluster{})",
    # The work of these loops never ends on the page. Here it writes without a guard, so that nothing hides that it ran.
    "index_some(part.name(), part.guard())": 'put_and_exit("indexed")',
    "-- ./index.sh": """-- sh -c '[ $CONCLAVE_PART = a-h ] && conclavectl put indexed yes && kill $PPID; exec sleep 600'""",
}
CPP_PRELUDE = """
#include <conclave/client.hpp>
#include <conclave/recipes/election.hpp>
#include <conclave/recipes/mutex.hpp>
#include <conclave/recipes/partitions.hpp>
#include <conclave/recipes/reboot_lock.hpp>
#include <conclave/recipes/semaphore.hpp>
#include <cstdlib>
#include <mutex>
#include <thread>
using namespace std::chrono_literals;
const std::vector<std::string> endpoints{"127.0.0.1:7400"};
conclave::Client* client;
void put_and_exit(const char* key) {
  static std::mutex first;  // the put of a second thread could arrive during the next run
  first.lock();
  std::_Exit(client->put(key, "yes") ? 0 : 1);
}
struct TestCluster {
  auto client() { return conclave::Client::open({.endpoints = endpoints}); }
  void kill_leader() {}
  void expire_lease(conclave::LeaseId) {}
};
"""
C_PRELUDE = """
#include <conclave/conclave.h>
#include <stdlib.h>
conclave_client* client;
conclave_error error;
void put_and_exit(const char* key) { _Exit(conclave_put(client, conclave_text(key), conclave_text("yes"), NULL, 5000, NULL, NULL) != 0); }
int snippet(void);
int main(void) {
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS;
  options.endpoints = "127.0.0.1:7400";
  return conclave_client_open(&options, &client, NULL) || snippet();
}
"""
# The test installed_services runs these programs whole.
SERVICES = ("part of recipes/examples/mailer.cpp", "part of clients/c/examples/printer.c")
PYTEST_FIXTURES = """
import subprocess, types
cluster = types.SimpleNamespace(expire_lease=lambda lease: subprocess.run(["conclavectl", "lease", "revoke", str(lease)], check=True))
with conclave.Client() as client:
    {test}(cluster, client)
"""


@dataclasses.dataclass
class Snippet:
    page: str
    line: int
    language: str
    text: str

    def adapted(self):
        text = self.text
        for old, new in REPLACEMENTS.items():
            text = text.replace(old, new)
        return COMMAND.sub(r"\1 conclavectl put work/\2 done ", text)

    def is_part_of(self, other):
        return " ".join(self.text.split()) in " ".join(other.text.split())


def snippets_of(page, text):
    found = []
    for line, mark, language, lines in all_blocks(text):
        if mark in SERVICES:
            continue
        block = "\n".join(lines) + "\n"
        # A command that the page shows as refused takes no lock, and page.py checks its exit code.
        code = "\n".join(one.split(" # ")[0] for one in block.replace("\\\n", " ").splitlines() if "# exit code 3" not in one)
        if ACQUIRE.search(code):
            found.append(Snippet(page, line, language, block))
        elif GUARD.search(code) and not mark.startswith("part of "):
            # The block goes on under the lock of the previous one, or takes a lock in a way that ACQUIRE does not know.
            if found and found[-1].language == language:
                found[-1].text += block
            else:
                found.append(Snippet(page, line, language, block))
    return found


def all_snippets():
    listed = ["git", "-C", TREE, "ls-files", "--cached", "--others", "--exclude-standard", "*.md", ":!docs/decisions", ":!CHANGELOG.md"]
    pages = [page for page in subprocess.check_output(listed, text=True).splitlines() if (TREE / page).exists()]
    return [snippet for page in pages for snippet in snippets_of(page, (TREE / page).read_text(encoding="utf-8"))]


class Builder:
    """Makes commands that use `member` in the place of the cluster of ./dev up."""

    def __init__(self, member, build, folder):
        self.member, self.build, self.folder = member, build, folder

    def commands(self, snippets):
        """One for each snippet. Those in C++ share a program, because its headers take seconds to compile."""
        cpp = {number: snippet.adapted() for number, snippet in enumerate(snippets) if snippet.language == "cpp"}
        program = self._compile_cpp(cpp) if cpp else None
        return [[program, number] if number in cpp else self._command(f"snippet_{number}", snippet) for number, snippet in enumerate(snippets)]

    def _save(self, name, text):
        text = re.sub(r"127\.0\.0\.1:74\d([02])\b", lambda port: f"127.0.0.1:{self.member.client if port[1] == '0' else self.member.http}", text)
        (self.folder / name).write_text(text, encoding="utf-8")
        return self.folder / name

    def _command(self, name, snippet):
        text = snippet.adapted()
        if snippet.language in ("sh", "text"):
            return ["bash", self._save(f"{name}.sh", text)]  # without -e, as in the terminal into which a reader pastes it
        if snippet.language == "python":
            tests = "".join(PYTEST_FIXTURES.format(test=test) for test in re.findall(r"^def (test_\w+)", text, re.M))
            return [sys.executable, self._save(f"{name}.py", text + tests)]
        assert snippet.language == "c", f"{snippet.page}:{snippet.line} takes a lock in {snippet.language}: teach {__file__} to run that language"
        if "int main(" not in text:
            text = f"{C_PRELUDE}int snippet(void) {{\n{text}return 0;\n}}\n"
        library = self.build / "lib"
        subprocess.run(["cc", self._save(f"{name}.c", text), f"-I{TREE}/clients/c/include", f"-L{library}", f"-Wl,-rpath,{library}", "-lconclave",
                        "-o", self.folder / name], check=True)
        return [self.folder / name]

    def _compile_cpp(self, texts):
        source, cases = CPP_PRELUDE, ""
        include = re.compile(r"^#include.*\n", re.M)
        for number, text in texts.items():
            body = include.sub("", text) if "int main(" in text else f"int main() {{\n{text}return 0;\n}}"
            source += f"{''.join(include.findall(text))}namespace snippet_{number} {{\n{body}\n}}\n"
            cases += f"if (std::atoi(words[1]) == {number}) return snippet_{number}::main();\n"
        source += f"int main(int, char** words) {{\nauto opened = TestCluster{{}}.client();\nclient = &opened.value();\n{cases}}}\n"
        folders = [f"-I{folder}" for part in ("common/base", "clients/cpp", "recipes") for folder in (TREE / part).glob("**/include")]
        subprocess.run(["c++", "-std=c++23", "-Werror=return-type", *folders, self._save("snippets.cpp", source),
                        self.build / "libconclave-client.a", "-lssl", "-lcrypto", "-pthread", "-o", self.folder / "snippets"], check=True)
        return self.folder / "snippets"
