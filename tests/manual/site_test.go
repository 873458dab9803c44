//go:build integration

package manual

import (
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/console/browser"
	"github.com/troupe-broker/troupe/tests/long"
)

var (
	indexItem = regexp.MustCompile(`(?m)^- \[.+?\]\((.+?\.md)\)`)
	// remoteResource matches an element for which a browser would call another host.
	remoteResource = regexp.MustCompile(`<(?:script|link|img)\b[^>]*(?:src|href)="(?:https?:)?//[^>]*>`)
)

const docsDir = "../../docs/"

// filesIn returns the repository's files that match the patterns, or are below a folder that does.
func filesIn(t *testing.T, patterns ...string) (files []string) {
	collect := func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "node_modules"):
			return fs.SkipDir
		case entry.Type().IsRegular():
			files = append(files, filepath.ToSlash(name))
		}
		return nil
	}
	for _, pattern := range patterns {
		roots, err := filepath.Glob("../../" + pattern)
		if len(roots) == 0 {
			t.Fatalf("nothing matches %s: %v", pattern, err)
		}
		for _, root := range roots {
			if err := filepath.WalkDir(root, collect); err != nil {
				t.Fatal(err)
			}
		}
	}
	return files
}

// pagesIn returns the Markdown files of filesIn.
func pagesIn(t *testing.T, patterns ...string) []string {
	pages := slices.DeleteFunc(filesIn(t, patterns...), func(name string) bool {
		return filepath.Ext(name) != ".md"
	})
	if len(pages) == 0 {
		t.Fatalf("%q have no pages", patterns)
	}
	return pages
}

// indexCounts returns how often the index lists each page, by its path below docs. The design
// pages that it leaves to ARCHITECTURE.md are left out.
func indexCounts(t *testing.T) map[string]int {
	listed := map[string]int{"README.md": 1}
	for _, item := range indexItem.FindAllStringSubmatch(read(t, docsDir+"README.md"), -1) {
		listed[item[1]]++
	}
	counts := map[string]int{}
	for _, page := range pagesIn(t, "docs") {
		if name := strings.TrimPrefix(page, docsDir); listed[name] > 0 || !strings.HasPrefix(name, "design/") {
			counts[name] = listed[name]
		}
	}
	return counts
}

// siteName returns the file of the site for a path below docs.
var siteName = strings.NewReplacer("README.md", "index.html", ".md", ".html").Replace

func TestEveryPageIsInTheIndex(t *testing.T) {
	for name, count := range indexCounts(t) {
		if count != 1 {
			t.Errorf("docs/README.md has %d lines like \"- [Title](%s)\", want one", count, name)
		}
	}
}

func TestSiteHasEveryPage(t *testing.T) {
	long.Skip(t)
	toolsFor(t, "site")
	t.Parallel()
	site := t.TempDir()
	if out, err := exec.Command("../../docs/site/build", site).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	search := read(t, filepath.Join(site, "search/entries.js"))
	navigation, _, _ := strings.Cut(read(t, filepath.Join(site, "index.html")), "<article")
	for page := range indexCounts(t) {
		name := siteName(page)
		if !strings.Contains(search, `"`+name) {
			t.Errorf("the search index lacks %s", name)
		}
		if !strings.Contains(navigation, name+`"`) {
			t.Errorf("the navigation lacks %s", name)
		}
		if remote := remoteResource.FindString(read(t, filepath.Join(site, name))); remote != "" {
			t.Errorf("%s needs a network for %s", name, remote)
		}
	}
	t.Cleanup(browser.Close)
	base := (&url.URL{Scheme: "file", Path: site + "/"}).String()
	t.Run("search", func(t *testing.T) { checkSearch(t, base) })
}

func TestBrokenLinksFailTheSite(t *testing.T) {
	long.Skip(t)
	toolsFor(t, "site")
	t.Parallel()
	checkout := t.TempDir()
	for _, dir := range []string{".ci", "docs/site"} {
		if err := os.CopyFS(filepath.Join(checkout, dir), os.DirFS("../../"+dir)); err != nil {
			t.Fatal(err)
		}
	}
	for _, target := range []string{"nowhere.md", "README.md#nowhere"} {
		if err := os.WriteFile(filepath.Join(checkout, "docs/README.md"), []byte("# Top\n\n[link]("+target+")\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command(filepath.Join(checkout, "docs/site/build")).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "does not exist") {
			t.Errorf("a link to %s is not reported: %v\n%s", target, err, out)
		}
	}
}
