//go:build integration

package console

import (
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/apps/console"
	"github.com/troupe-broker/troupe/tests/console/browser"
	"github.com/troupe-broker/troupe/tests/long"
)

// TestMain fails unless the tests, all together, use every route in a browser.
func TestMain(m *testing.M) {
	code := m.Run()
	browser.Close()
	if isWholeRun() && !checkRoutes() {
		code = 1
	}
	os.Exit(code)
}

// isWholeRun reports whether all tests run, also those in a browser.
func isWholeRun() bool {
	for _, name := range []string{"test.run", "test.skip", "test.list"} {
		if flag.Lookup(name).Value.String() != "" {
			return false
		}
	}
	_, err := exec.LookPath("chromium")
	return long.Wanted() && err == nil
}

// checkRoutes names the pages that no browser has loaded, and the actions that none has confirmed.
// It reports whether there are none.
func checkRoutes() bool {
	routes, isComplete := console.Routes(), true
	for _, path := range slices.Sorted(maps.Keys(routes)) {
		method := http.MethodGet
		if routes[path] == console.Action || routes[path] == console.Session {
			method = http.MethodPost
		}
		if !browser.HasRequested(method, path) {
			fmt.Fprintf(os.Stderr, "FAIL: no test has sent %s %s from a browser\n", method, path)
			isComplete = false
		}
	}
	return isComplete
}
