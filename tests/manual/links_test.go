//go:build integration

package manual

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	fencedCode = regexp.MustCompile("(?ms)^ *```([^\n]*)\n(.*?)^ *```")
	inlineCode = regexp.MustCompile("`[^`\n]*`")
	link       = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading    = regexp.MustCompile(`(?m)^#+ (.*)$`)
	// notInAnchor matches the characters of a heading that GitHub leaves out of its anchor.
	notInAnchor = regexp.MustCompile(`[^\pL\pN _-]`)
)

// namedFile matches the path of a file of the manual, with an optional anchor.
const namedFile = `docs/[a-zA-Z0-9/_-]+\.(md|svg|png|json)(#[a-z0-9_-]+)?`

// TestLinksLeadSomewhere checks the relative links and the anchors of every page in the repository.
func TestLinksLeadSomewhere(t *testing.T) {
	repository := os.DirFS("../..")
	for _, page := range pagesIn(t, "*") {
		name := strings.TrimPrefix(page, "../../")
		for _, target := range brokenLinks(t, repository, name) {
			t.Errorf("%s links to %s, which does not exist", name, target)
		}
	}
}

// TestNamedPagesExist checks the paths in help, errors, comments, scripts and all other files.
func TestNamedPagesExist(t *testing.T) {
	// The two excluded tests invent a page.
	out, err := exec.Command("git", "-C", "../..", "grep", "--no-index", "--exclude-standard", "-IonE", namedFile,
		"--", ":!tests/ci/plan_test.go", ":!tests/manual/links_test.go").Output()
	if err != nil {
		t.Fatalf("git grep found no paths: %v", err)
	}
	repository := os.DirFS("../..")
	for line := range strings.Lines(string(out)) {
		place, target, _ := strings.Cut(strings.TrimSpace(line), ":docs/")
		if file, anchor, _ := strings.Cut(target, "#"); !exists(t, repository, "docs/"+file, anchor) {
			t.Errorf("%s names docs/%s, which does not exist", place, target)
		}
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	files := fstest.MapFS{
		"b.md": {Data: []byte("## Kafka's `acks`\n## Twice\n## Twice\n```\n# comment\n```\n")},
		"docs/a.md": {Data: []byte("# Top\n[](#top) [](../b.md#kafkas-acks) [](../b.md#twice-1) [](https://example.com) `f[T](x)`\n" +
			"[](b.md) [](#bottom) [](../b.md#comment)\n")},
	}
	want := []string{"b.md", "#bottom", "../b.md#comment"}
	if got := brokenLinks(t, files, "docs/a.md"); !slices.Equal(got, want) {
		t.Errorf("broken links are %q, want %q", got, want)
	}
}

// brokenLinks returns the targets of a page's relative links whose file or heading is missing.
func brokenLinks(t *testing.T, files fs.FS, page string) (broken []string) {
	for _, match := range link.FindAllStringSubmatch(inlineCode.ReplaceAllString(proseOf(t, files, page), ""), -1) {
		target := match[1]
		if strings.Contains(target, ":") {
			continue
		}
		relative, anchor, _ := strings.Cut(target, "#")
		file := page
		if relative != "" {
			file = path.Join(path.Dir(page), relative)
		}
		if !exists(t, files, file, anchor) {
			broken = append(broken, target)
		}
	}
	return broken
}

// exists reports whether a file exists, and has a heading for the anchor unless that is empty.
func exists(t *testing.T, files fs.FS, file, anchor string) bool {
	_, err := fs.Stat(files, file)
	return err == nil && (anchor == "" || anchorsOf(proseOf(t, files, file))[anchor])
}

// proseOf returns a page without its blocks of code.
func proseOf(t *testing.T, files fs.FS, page string) string {
	content, err := fs.ReadFile(files, page)
	if err != nil {
		t.Fatal(err)
	}
	return fencedCode.ReplaceAllString(string(content), "")
}

// anchorsOf returns the anchors that GitHub gives to headings. A repeated heading gets a number.
func anchorsOf(prose string) map[string]bool {
	anchors := map[string]bool{}
	for _, match := range heading.FindAllStringSubmatch(prose, -1) {
		first := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(match[1]), ""), " ", "-")
		anchor := first
		for n := 1; anchors[anchor]; n++ {
			anchor = fmt.Sprintf("%s-%d", first, n)
		}
		anchors[anchor] = true
	}
	return anchors
}
