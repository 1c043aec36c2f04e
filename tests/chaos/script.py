"""A script is a site and its steps, as text that a person can shorten and run again. docs/internals/chaos.md explains the steps."""
import dataclasses
import re
from typing import NamedTuple

LANGUAGES = ("cpp", "python", "go", "js", "etcd")
WORKERS = ("w1", "w2", "w3")
CHOICES = {"members": ("1", "2", "3", "4", "5"), "start": ("members", "setup", "kubeadm"), "tls": ("off", "on"), "users": ("off", "on"),
           "backup": ("off", "on"), "release": ("new", "mixed"), "memory": ("ample", "256"), "knows": ("all", "one", "balancer"),
           "history": ("default", "short"), "timeout": ("15", "5"), "fleet": ("off", "on")}
# These ways to start leave no choice.
IMPLIED: dict[str, dict[str, str]] = {"members": {}, "setup": {"tls": "on", "users": "on", "backup": "on"}, "kubeadm": {"tls": "on", "users": "off", "history": "default"}}

_MEMBER, _CLIENT = "m[1-9]|leader|all", "|".join(LANGUAGES)
_HOST = "|".join([_MEMBER, _CLIENT, *WORKERS])
ARGUMENTS = {"MEMBERS": f"({_MEMBER})(,({_MEMBER}))*", "HOSTS": f"({_HOST})(,({_HOST}))*", "CLIENT": _CLIENT,
             "SECONDS": "[1-9][0-9]{0,2}", "MBIT": "[1-9][0-9]{0,3}", "COUNT": "[1-9][0-9]{0,3}", "KILOBYTES": "[1-9][0-9]{0,2}|1000"}
FAULTS = {"kill": "MEMBERS", "power-off": "MEMBERS", "pause": "HOSTS", "cut": "HOSTS HOSTS", "slow": "HOSTS MBIT", "hang": "MEMBERS",
          "fill": "MEMBERS", "wipe": "MEMBERS", "reinstall": "MEMBERS", "lose": "MEMBERS", "image": "", "rollback": "MEMBERS", "return": "",
          "heal": ""}
OPERATIONS = {"restart": "MEMBERS", "upgrade": "MEMBERS", "hand-over": "MEMBERS", "replace": "MEMBERS", "renew": "", "revoke": "",
              "move-backup": "", "use-safe-copy": "", "restore": "at-start|by-tool", "examine": "", "doctor": ""}
MISTAKES = {"restore-only": "MEMBERS at-start|by-tool", "restore-over": "MEMBERS", "damage-backup": "empty|delete|truncate"}
LOADS = {"bank": "", "rollout": "", "burst": "CLIENT put|get COUNT KILOBYTES", "watch": "cpp|python|etcd COUNT", "crowd": "COUNT", "publish": "KILOBYTES",
         "wait": "SECONDS"}
VERBS = FAULTS | OPERATIONS | MISTAKES | LOADS
NEEDS = {"bank": "users=off", "rollout": "fleet=on", "upgrade": "release=mixed", "renew": "tls=on", **dict.fromkeys(("move-backup", "damage-backup"), "backup=on"),
         **dict.fromkeys(("hand-over", "lose", "return", "restore-only"), "members=[2-5]"), **dict.fromkeys(("revoke", "use-safe-copy", "reinstall"), "start=setup")}


class ScriptError(ValueError):
    pass


@dataclasses.dataclass(frozen=True)
class Site:
    """Each field has one of its CHOICES."""

    members: str = "3"
    start: str = "members"
    tls: str = "off"
    users: str = "off"
    backup: str = "off"
    release: str = "new"
    memory: str = "ample"
    knows: str = "all"
    history: str = "default"
    timeout: str = "15"
    fleet: str = "off"

    @staticmethod
    def of(**chosen: str) -> "Site":
        for name, value in chosen.items():
            if name not in CHOICES:
                raise ScriptError(f"a site has no setting '{name}'; it has {', '.join(CHOICES)}")
            if value not in CHOICES[name]:
                raise ScriptError(f"{name} cannot be '{value}'; choose from {', '.join(CHOICES[name])}")
        implied = IMPLIED[chosen.get("start", Site.start)]
        for name, value in implied.items():
            if chosen.get(name, value) != value:
                raise ScriptError(f"start={chosen['start']} always has {name}={value}")
        return Site(**chosen | implied)

    def features(self) -> list[str]:
        return [f"{name}={value}" for name, value in vars(self).items()]

    def allows(self, verb: str) -> bool:
        return verb not in NEEDS or any(re.fullmatch(NEEDS[verb], feature) for feature in self.features())


class Step(NamedTuple):
    verb: str
    arguments: tuple[str, ...]

    @staticmethod
    def of(line: str) -> "Step":
        verb, *arguments = line.split()
        if verb not in VERBS:
            raise ScriptError(f"there is no step '{verb}'; the steps are {', '.join(VERBS)}")
        kinds = VERBS[verb].split()
        if len(kinds) != len(arguments):
            raise ScriptError(f"expected: {verb} {VERBS[verb]}".strip())
        for kind, word in zip(kinds, arguments):
            if not re.fullmatch(ARGUMENTS.get(kind, kind), word):
                raise ScriptError(f"'{word}' is not valid as {kind} in: {verb} {VERBS[verb]}; see docs/internals/chaos.md")
        return Step(verb, tuple(arguments))

    def __str__(self) -> str:
        return " ".join((self.verb, *self.arguments))


class Script(NamedTuple):
    site: Site
    steps: list[Step]

    @staticmethod
    def parse(text: str) -> "Script":
        site, steps = None, list[Step]()
        for number, line in enumerate(text.splitlines(), 1):
            if not (words := line.partition("#")[0].split()):
                continue
            try:
                if site is None and words[0] != "site":
                    raise ScriptError("a script begins with its site, as in: site members=3")
                if site is None:
                    site = Site.of(**{name: value for name, _, value in (word.partition("=") for word in words[1:])})
                    continue
                steps.append(Step.of(" ".join(words)))
                if not site.allows(words[0]):
                    raise ScriptError(f"{words[0]} needs {NEEDS[words[0]]}")
                if site.fleet == "off" and set(WORKERS).intersection(",".join(words).split(",")):
                    raise ScriptError("a worker needs fleet=on")
            except ScriptError as error:
                raise ScriptError(f"line {number}: {error}") from None
        if site is None:
            raise ScriptError("the script is empty")
        return Script(site, steps)

    def __str__(self) -> str:
        return "".join(f"{line}\n" for line in (" ".join(["site", *self.site.features()]), *self.steps))
