#!/usr/bin/env python3
"""links.py TREE: what the pages refer to is there: files, and sections by their headings."""
import pathlib
import re
import subprocess
import sys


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


def main(tree):
    pages = subprocess.run(["git", "-C", tree, "ls-files", "--cached", "--others", "--exclude-standard", "--deduplicate", "*.md"], capture_output=True, text=True, check=True).stdout.split()
    assert pages, "no pages"
    pages = [page for name in pages if (page := pathlib.Path(tree) / name).exists()]
    found = [f"{page.relative_to(tree)}: {what}" for page in pages for what in broken(page)]
    index = pathlib.Path(tree) / "docs/decisions/README.md"
    found += [f"{index}: {page.name} is not listed" for page in index.parent.glob("0*.md") if page.name not in index.read_text(encoding="utf-8")]
    print("\n".join(found))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
