package web

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var columnName = regexp.MustCompile(`\{Name: "([^"]+)",\s+(?:Label: "[^"]*",\s+)?(?:Numeric|Minor|Searched|Unsorted|Cell):`)

// TestColumnsKeepTheirNames reads the source, so it also covers tables that only a fault shows.
// testdata/columns.txt has a line for each section. tests/compare covers computed names.
func TestColumnsKeepTheirNames(t *testing.T) {
	listed := map[string][]string{}
	for line := range strings.Lines(readFile(t, "testdata/columns.txt")) {
		section, names, _ := strings.Cut(strings.TrimSpace(line), ": ")
		listed[section] = strings.Split(names, ", ")
	}
	files, _ := filepath.Glob("../*/*.go")
	for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
		section := filepath.Base(filepath.Dir(file))
		for _, match := range columnName.FindAllStringSubmatch(readFile(t, file), -1) {
			if at := slices.Index(listed[section], match[1]); at >= 0 {
				listed[section] = slices.Delete(listed[section], at, at+1)
			} else {
				t.Errorf("%s has the new column %q: add it to testdata/columns.txt", section, match[1])
			}
		}
	}
	for section, names := range listed {
		if len(names) > 0 {
			t.Errorf("the CSV files of %s have lost %q: keep the Name, and set a Label", section, names)
		}
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
