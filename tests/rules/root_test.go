// Package rules checks the rules that hold for the whole tree: layers, style, sizes and the public
// API. Its tests read the source, and start no broker.
package rules

import (
	"path/filepath"
	"testing"
)

var moduleRoot, errRoot = filepath.Abs("../..")

// enterRoot makes the module's root the test's working directory. TestMain must not do that: "go
// test" would miss the change, and keep a cached pass after the files that a test reads change.
func enterRoot(t *testing.T) {
	t.Helper()
	if errRoot != nil {
		t.Fatal(errRoot)
	}
	t.Chdir(moduleRoot)
}
