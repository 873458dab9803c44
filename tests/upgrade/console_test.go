//go:build integration

package upgrade

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/wait"
)

func TestTheConsoleTakesNoOlderNodeForFailed(t *testing.T) {
	c := newCluster(t, false, current, second, second)
	shows := func(path string, status int, want string) {
		t.Helper()
		wait.Until(t, patience, path+" shows "+want, func() bool {
			r, err := http.Get("http://" + c.Node(1).HTTP + path)
			must(t, err)
			defer r.Body.Close()
			page, err := io.ReadAll(r.Body)
			must(t, err)
			return r.StatusCode == status && strings.Contains(string(page), want)
		})
	}
	for _, path := range []string{"/", "/topics", "/groups", "/node?id=2"} {
		shows(path, http.StatusServiceUnavailable, "An older release runs on node 2 and node 3")
	}
	shows("/", http.StatusServiceUnavailable, "troupe doctor")
	if out := c.troupe(1, "doctor"); strings.Contains(strings.ToLower(out), "critical") {
		t.Errorf("troupe doctor: %s", out)
	}
	c.replace(2, current, "3")
	shows("/", http.StatusServiceUnavailable, "An older release runs on node 3")
	c.replace(3, current, "")
	shows("/", http.StatusOK, "3 of 3")
}
