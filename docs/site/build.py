#!/usr/bin/python3
"""build.py DIR: makes the manual and the references of the APIs one site, in DIR. What DIR held is deleted."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
TREE = HERE.parents[1]
PAGES = ("README.md", "CHANGELOG.md", "CONTRIBUTING.md", "docs/**/*.md", "examples/*/*.md", "clients/python/README.md")
REFERENCES = {"C++ API": "api/cpp/annotated.html", "C API": "api/c/files.html", "Python API": "api/python/annotated.html"}


def copy_page(page: pathlib.Path, stage: pathlib.Path) -> None:
    """The site keeps the tree's layout. Sources that a page links to come along as text, and a link to a folder becomes its label."""
    def staged(file: pathlib.Path) -> pathlib.Path:
        path = stage / file.relative_to(TREE)
        path.parent.mkdir(parents=True, exist_ok=True)
        return path

    def link(match: re.Match[str]) -> str:
        target = pathlib.Path(os.path.normpath(page.parent / match[2]))
        if target.is_dir():
            return match[1]
        if target.suffix == ".md":
            return match[0]
        suffix = "" if target.suffix in (".png", ".svg") else ".txt"
        shutil.copyfile(target, f"{staged(target)}{suffix}")
        return f"[{match[1]}]({match[2]}{suffix})"

    text = re.sub(r"^ *<!--.*-->\n", "", page.read_text(encoding="utf-8"), flags=re.M)
    # Python-Markdown wants four spaces for a block inside a list's item.
    text = re.sub(r"^\d\. .*\n(?:\n*   .*\n)+", lambda item: item[0].replace("\n   ", "\n    "), text, flags=re.M)
    text = re.sub(r"`[^`\n]*`", lambda code: code[0].replace("\\|", "|"), text)
    staged(page).write_text(re.sub(r"\[([^\]\[]+)\]\(([\w./-]+)\)", link, text), encoding="utf-8")


def navigation() -> list[dict[str, object]]:
    sections: list[dict[str, object]] = [{"Home": [{"conclave": "README.md"}, {"Contents": "docs/README.md"}]}]
    for section in (TREE / "docs/README.md").read_text(encoding="utf-8").split("\n## ")[1:]:
        title = section.partition("\n")[0]
        pages = {name: os.path.normpath(f"docs/{path}") for name, path in re.findall(r"^- \[(.*)\]\((.*)\)$", section, re.M)}
        if title == "Reference":
            pages |= REFERENCES
        sections.append({title: [{name: path} for name, path in pages.items()]})
    return sections


def main(site: pathlib.Path) -> int:
    with tempfile.TemporaryDirectory(prefix="conclave-site-") as folder:
        stage, settings = pathlib.Path(folder, "docs"), pathlib.Path(folder, "mkdocs.yml")
        for pattern in PAGES:
            for page in TREE.glob(pattern):
                copy_page(page, stage)
        shutil.copy(HERE / "site.css", stage)
        os.environ.update(CONCLAVE_DOXYGEN_DIR=str(stage / "api"), CONCLAVE_DOXYGEN_SEARCH="YES")
        subprocess.run([TREE / "docs/doxygen/make.sh", stage / "api"], check=True)
        subprocess.run(["doxygen", "docs/doxygen/Doxyfile.python"], cwd=TREE, check=True)
        settings.write_text(f"{(HERE / 'mkdocs.yml').read_text(encoding='utf-8')}nav: {json.dumps(navigation())}\n", encoding="utf-8")
        # With --quiet, MkDocs would not count its warnings.
        built = subprocess.run(["mkdocs", "build", "--config-file", settings, "--site-dir", site], capture_output=True, text=True, check=False)
    if built.returncode != 0:
        print(built.stdout, built.stderr, file=sys.stderr)
    return built.returncode


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1]).resolve()) if len(sys.argv) == 2 else __doc__)
