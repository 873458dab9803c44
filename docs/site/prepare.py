"""Copies the manual into the directory that the argument names, as the site's generator needs it.

The pages are written to be read in the repository, so some of their links leave docs. Pages and
pictures out there are copied along, and a link to source code becomes the code's path.
"""

import json
import os
import re
import shutil
import sys
import textwrap
from pathlib import Path

DOCS = Path(__file__).resolve().parents[1]
CHECKOUT = DOCS.parent
PUBLISHED = {".md", ".png", ".svg"}
# Code is matched too, so that Go's f[T](x) is not taken for a link.
CODE_OR_LINK = re.compile(
    r"^ *```.*?^ *```|`[^`\n]*`|\[(?P<text>[^\[\]]*)\]\((?P<path>[^)\s:#]+)(?P<anchor>#[^)\s]*)?\)", re.M | re.S
)
DIALECT = re.compile(r"(?P<block>^ *```.*?^ *```)|(?P<code>`[^`\n]*`)|\\(?P<escaped>[\\$<&~])|^ {2,3}(?=\S)", re.M | re.S)


def navigation(index):
    """Returns a tab for each ## of the index, a section for each ###, and a page for each list item."""
    tabs = [{"Home": "README.md"}]
    tab = section = tabs
    for line in index.splitlines():
        if line.startswith("## "):
            tab = section = []
            tabs.append({line[3:]: tab})
        elif line.startswith("### "):
            section = []
            tab.append({line[4:]: section})
        elif item := re.match(r"- \[(.+?)\]\((.+?\.md)\)", line):
            section.append({item[1]: item[2]})
    return tabs


def site_path(file):
    if file.is_relative_to(DOCS):
        return file.relative_to(DOCS)
    return "repository" / file.relative_to(CHECKOUT)


def relink(page):
    """Returns a page's text with the links of the site, and the files that these lead to."""
    targets = []

    def replace(match):
        if not match["path"]:
            return match[0]
        target = (page.parent / match["path"]).resolve()
        if not target.exists():
            sys.exit(f"{page} links to {match['path']}, which does not exist")
        if target.suffix not in PUBLISHED:
            path = str(target.relative_to(CHECKOUT))
            return f"`{path}`" if match["text"].strip("`") == path else f"{match['text']} (`{path}`)"
        targets.append(target)
        return f"[{match['text']}]({os.path.relpath(site_path(target), site_path(page).parent)}{match['anchor'] or ''})"

    return CODE_OR_LINK.sub(replace, page.read_text("utf-8")), targets


def from_github(text):
    """Translates GitHub's Markdown for the generator, which has fewer escapes and indents lists by four spaces."""

    def replace(match):
        if block := match["block"]:
            return textwrap.indent(textwrap.dedent(block), "    ") if block.startswith(" ") else block
        if code := match["code"]:
            is_in_table = text.startswith("|", text.rfind("\n", 0, match.start()) + 1)
            return code.replace(r"\|", "|") if is_in_table else code
        return f"&#{ord(match['escaped'])};" if match["escaped"] else "    "

    return DIALECT.sub(replace, text)


def copy_pages(to):
    waiting = list(DOCS.rglob("*.md"))
    while waiting:
        file = waiting.pop()
        copy = to / site_path(file)
        if copy.exists():
            continue
        copy.parent.mkdir(parents=True, exist_ok=True)
        if file.suffix == ".md":
            text, targets = relink(file)
            copy.write_text(from_github(text), "utf-8")
            waiting += targets
        else:
            shutil.copy(file, copy)


def main(work):
    copy_pages(work / "docs")
    tabs = navigation((work / "docs/README.md").read_text("utf-8"))
    (work / "mkdocs.yml").write_text(f"{(DOCS / 'site/mkdocs.yml').read_text()}nav: {json.dumps(tabs)}\n")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
