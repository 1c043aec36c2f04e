#!/usr/bin/env python3
"""links.py TREE: what the pages refer to is there: files, and sections by their headings. The same for the pages that programs,
alerts and the chart name. The index has every page, and the manual keeps its length.
"""
import pathlib
import re
import subprocess
import sys

PAGE_WORDS_MAX = 3_500


def anchors(page):
    """As GitHub makes them of headings."""
    text = re.sub(r"^ *```.*?^ *```$", "", page.read_text(encoding="utf-8"), flags=re.M | re.S)
    headings = [re.sub(r"[^\w\- ]", "", heading.lower()).strip().replace(" ", "-") for heading in re.findall(r"^#+ (.*)$", text, re.M)]
    return {f"{name}-{headings[:i].count(name)}" if name in headings[:i] else name for i, name in enumerate(headings)}


def broken(page):
    for target in re.findall(r"\]\(([^)\s]+)\)", page.read_text(encoding="utf-8")):
        if re.match(r"[a-z]+:", target):
            continue
        path, _, anchor = target.partition("#")
        other = (page.parent / path).resolve() if path else page
        if not other.exists():
            yield f"{target}: there is no such file"
        elif anchor and anchor not in anchors(other):
            yield f"{target}: there is no such section"


def broken_in_sources(tree):
    named = subprocess.run(["git", "-C", tree, "grep", "-IoE", r"\b(docs|examples)/[A-Za-z0-9/-]+\.md(#[a-z0-9-]+)?"], capture_output=True, text=True, check=True)
    for source, _, target in sorted({line.partition(":") for line in named.stdout.splitlines()}):
        path, _, anchor = target.partition("#")
        if not (tree / path).exists() or (anchor and anchor not in anchors(tree / path)):
            yield f"{source}: there is no {target}"


def manual_problems(tree):
    index = tree / "docs/README.md"
    listed = {(index.parent / target).resolve() for target in re.findall(r"^- .*\((.*)\)$", index.read_text(encoding="utf-8"), re.M)}
    pages = [page for page in [*tree.glob("docs/**/*.md"), *tree.glob("examples/*/*.md")] if page.parent.name != "decisions"]
    yield from (f"{index}: {page} is not listed" for page in pages if page not in {index, *listed})
    words = {page: len(page.read_text(encoding="utf-8").split()) for page in pages}
    yield from (f"{page} has {count} words" for page, count in words.items() if count > PAGE_WORDS_MAX and page.parent.name != "reference")


def main(tree):
    pages = subprocess.run(["git", "-C", tree, "ls-files", "--cached", "--others", "--exclude-standard", "--deduplicate", "*.md"], capture_output=True, text=True, check=True).stdout.split()
    assert pages, "no pages"
    pages = [page for name in pages if (page := pathlib.Path(tree) / name).exists()]
    found = [f"{page.relative_to(tree)}: {what}" for page in pages for what in broken(page)]
    index = pathlib.Path(tree) / "docs/decisions/README.md"
    found += [f"{index}: {page.name} is not listed" for page in index.parent.glob("0*.md") if page.name not in index.read_text(encoding="utf-8")]
    found += [*broken_in_sources(pathlib.Path(tree)), *manual_problems(pathlib.Path(tree).resolve())]
    print("\n".join(found))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
