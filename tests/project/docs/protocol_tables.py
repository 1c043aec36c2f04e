"""The protocol's version, error numbers and verbs of access control, from the files that define them."""
import re

from monitoring_tables import read, table

PAGE, ERRORS_PAGE = "docs/internals/protocol.md", "docs/reference/errors.md"


def version() -> list[str]:
    found = dict(re.findall(r" (version_min|version_max|client_magic|peer_magic) = (\w+);", read("common/protocol/include/conclave/protocol/version.hpp")))
    return table(("field of a hello", "value"), [("`version_min`", found["version_min"]), ("`version_max`", found["version_max"]),
                                                 ("`magic` of a client", f"`{found['client_magic']}`"), ("`magic` of a member", f"`{found['peer_magic']}`")])


def errors() -> list[str]:
    """The last two columns are written by hand in the page. A new error gets "?" there, which generate.py reports."""
    texts = {name: rest for name, *rest in re.findall(r"^\| \d+ \| `(\w+)` \| \w+ \| (.+) \| (.+) \|$", read(ERRORS_PAGE), re.M)}
    header = read("common/base/include/conclave/base/error.hpp")
    enumerators = header.partition("enum class Errc")[2].partition("};")[0]
    unknown = re.findall(r"case Errc::(\w+):", header.partition("return Certainty::unknown;")[0])
    lines = [line for line in enumerators.splitlines()[1:] if not line.strip().startswith("//")]
    rows = []
    for line in filter(str.strip, lines):
        found = re.fullmatch(r" *(\w+) = (\d+),(?: *//.*)?", line)
        if not found:
            raise ValueError(f"error.hpp: expected 'NAME = NUMBER,', but found: {line}")
        rows.append((found[2], f"`{found[1]}`", "unknown" if found[1] in unknown else "definite", *texts.get(found[1], "??")))
    return table(("number", "name", "outcome", "meaning", "what to do"), rows)


def access_verbs() -> list[str]:
    """The last column is written by hand, as that of the errors is."""
    fields = dict(re.findall(r"^\| `(\w+)` \| \d+ \| (.*) \|$", read(PAGE), re.M))
    enumerators = read("common/protocol/schema/client.fbs").partition("enum AccessVerb")[2].partition("}")[0]
    verbs = re.findall(r"(\w+) = (\d+)", re.sub(r"//.*", "", enumerators))
    return table(("verb", "number", "fields"), [(f"`{name}`", number, fields.get(name, "?")) for name, number in verbs if name != "none"])
