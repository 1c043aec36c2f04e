"""Derives the blocking API in conclave/_blocking from the asyncio API in conclave/aio.

The rewrite works on tokens, so strings and comments stay as they are. Files whose names end in `_runtime.py` are written by hand on
both sides.
"""
import io
import pathlib
import re
import tokenize
from collections.abc import Iterator

PACKAGE = pathlib.Path(__file__).resolve().parent.parent / "src" / "conclave"
BANNER = "# Generated from aio/{} by tools/generate.py. Do not edit.\n# flake8: noqa: E127, E128\n"
AIO_ONLY = re.compile(r"^.*# aio only\n", re.MULTILINE)

NAMES = {
    "__aenter__": "__enter__",
    "__aexit__": "__exit__",
    "__aiter__": "__iter__",
    "__anext__": "__next__",
    "aclose": "close",
    "aclosing": "closing",
    "aiter": "iter",
    "anext": "next",
    "AbstractAsyncContextManager": "AbstractContextManager",
    "AsyncContextManager": "ContextManager",
    "AsyncExitStack": "ExitStack",
    "AsyncGenerator": "Generator",
    "AsyncIterable": "Iterable",
    "AsyncIterator": "Iterator",
    "StopAsyncIteration": "StopIteration",
    "asynccontextmanager": "contextmanager",
    "enter_async_context": "enter_context",
    "push_async_callback": "callback",
}
WRAPPERS = ("Awaitable", "MaybeAwaitable")

Position = tuple[int, int]
Edit = tuple[Position, Position, str]


def closing_bracket(tokens: list[tokenize.TokenInfo], opening: int) -> tokenize.TokenInfo:
    depth = 0
    for token in tokens[opening:]:
        if token.type == tokenize.OP:
            depth += {"[": 1, "]": -1}.get(token.string, 0)
        if depth == 0:
            return token
    raise SyntaxError(f"line {tokens[opening].start[0]}: the bracket is not closed")


def edits(source: str) -> Iterator[Edit]:
    tokens = list(tokenize.generate_tokens(io.StringIO(source).readline))
    for position, (token, following) in enumerate(zip(tokens, tokens[1:])):
        if token.type != tokenize.NAME:
            continue
        if token.string in ("async", "await"):
            yield token.start, following.start, ""
        elif token.string in NAMES:
            yield token.start, token.end, NAMES[token.string]
        if following.string == "[" and token.string in (*WRAPPERS, "AsyncGenerator"):
            end = closing_bracket(tokens, position + 1)
            if token.string in WRAPPERS:
                yield token.start, following.end, ""
            yield end.start, end.end, "" if token.string in WRAPPERS else ", None]"


def tidy_import(match: re.Match[str]) -> str:
    """Drops the wrappers from an import, and names that the renaming has doubled."""
    listed = (name.strip() for name in match[2].strip("()").split(","))
    names = [name for name in dict.fromkeys(listed) if name and name not in WRAPPERS]
    return f"{match[1]}{', '.join(names)}\n" if names else ""


def blocking_form(source: str) -> str:
    source = AIO_ONLY.sub("", source)
    lines = io.StringIO(source).readlines()
    for (row, begin), (_, end), text in sorted(edits(source), reverse=True):
        lines[row - 1] = lines[row - 1][:begin] + text + lines[row - 1][end:]
    return re.sub(r"^(from \S+ import )(\([^)#]*\)|[^(#\n]*)\n", tidy_import, "".join(lines), flags=re.MULTILINE)


def generate() -> dict[pathlib.Path, str]:
    """The text of each generated file."""
    sources = (path for path in sorted((PACKAGE / "aio").glob("*.py")) if not path.name.endswith(("_runtime.py", "__init__.py")))
    return {PACKAGE / "_blocking" / path.name: BANNER.format(path.name) + blocking_form(path.read_text(encoding="utf-8")) for path in sources}


def generated_files() -> list[pathlib.Path]:
    """The files that an earlier run has written."""
    return [path for path in (PACKAGE / "_blocking").glob("*.py") if path.read_text(encoding="utf-8").startswith(BANNER.format(path.name))]
