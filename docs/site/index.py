"""Writes the search index of the built site in the directory that the argument names.

An entry is a section of a page. In reference pages, each row of a table is an entry of its own, so
that a long table cannot match a question with words from unrelated rows.

A page's first entry also has its line in the index, which says what the page is about. People who
look for a whole feature use those words rather than the words of a heading.
"""

import json
import re
import sys
from html.parser import HTMLParser
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parents[2]
# The headings of docs/README.md whose pages rank below the guides.
SECONDARY = re.compile(
    r"^## (?:Reference|Measurements|Design)$.*?(?=^## |\Z)|^### Reference\b.*?(?=^#|\Z)", re.M | re.S
)
LISTED_PAGE = re.compile(r"^- \[(?P<label>.+?)\]\((?P<name>\w[\w/-]*\.md)\)(?P<summary>.*)", re.M)
HEADINGS = {"h1", "h2", "h3", "h4"}


def site_name(page):
    return page.replace("README.md", "index.md").removesuffix(".md") + ".html"


class Page(HTMLParser):
    """Collects the entries of a page. Their names are the phrases that count like a heading."""

    def __init__(self, file, is_reference):
        super().__init__()
        self.file = file
        self.is_reference = is_reference
        self.entries = []
        self.section = None
        self.anchor = ""
        self.text = ""
        self.code_start = 0
        self.cells = []

    def take_text(self):
        text = " ".join(self.text.replace("¶", "").split())
        self.text = ""
        return text

    def add_entry(self, title, **fields):
        page = self.entries[0]["title"] if self.entries else title
        entry = {"url": self.file + self.anchor, "page": page, "title": title, "isReference": self.is_reference}
        self.entries.append(entry | {"names": [title], "texts": []} | fields)
        return self.entries[-1]

    def handle_starttag(self, tag, attrs):
        if tag in HEADINGS:
            self.anchor = "" if tag == "h1" else "#" + dict(attrs)["id"]
        elif tag == "br":
            self.text += " · "
        elif tag == "code":
            self.code_start = len(self.text)

    def handle_data(self, data):
        self.text += data

    def handle_endtag(self, tag):
        if tag in HEADINGS:
            self.section = self.add_entry(self.take_text())
        elif tag == "code" and self.file == "operate/client-errors.html" and self.cells:
            self.section["names"].append(self.text[self.code_start :])
        elif tag == "th":
            self.take_text()
        elif tag == "td":
            self.cells.append(self.take_text())
        elif tag == "tr" and self.cells:
            self.add_row()
        elif tag in {"p", "li", "pre"} and (text := self.take_text()):
            self.section["texts"].append(text)

    def add_row(self):
        if self.is_reference and self.cells[0]:
            self.add_entry(self.cells[0], texts=[" · ".join(filter(None, self.cells[1:]))], table=self.section["title"])
        else:
            self.section["texts"].append(" · ".join(filter(None, self.cells)))
        self.cells = []


def main(site):
    index = (CHECKOUT / "docs/README.md").read_text("utf-8")
    secondary = "".join(SECONDARY.findall(index))
    entries = []
    # The changelog and the design pages that the index does not list would crowd out the answers.
    listed = {item["name"]: item["label"] + item["summary"] for item in LISTED_PAGE.finditer(index)}
    examples = [file.relative_to(CHECKOUT).as_posix() for file in CHECKOUT.glob("examples/*/README.md")]
    published = [f"repository/{name}" for name in examples if (site / "repository" / site_name(name)).exists()]
    for name in sorted(["README.md", *listed, *published]):
        page = Page(site_name(name), f"({name})" in secondary or name == "README.md")
        page.feed(re.search(r"<h1.*</article>", (site / page.file).read_text("utf-8"), re.S)[0])
        page.entries[0]["about"] = listed.get(name, "")
        entries += [entry for entry in page.entries if entry["texts"] or entry["url"] == page.file]
    # A page that was opened from a file may load scripts, but may not fetch JSON.
    (site / "search/entries.js").write_text(f"globalThis.searchEntries = {json.dumps(entries)};\n")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
