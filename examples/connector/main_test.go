//go:build integration

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/embed"
)

// TestMain lets the test's binary be the program.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "run" {
		main()
	}
	m.Run()
}

func TestEachVersionIsWrittenOnce(t *testing.T) {
	cluster := embed.Start(t)
	cluster.CreateTopic("pages", 1)
	var requests atomic.Int64
	versions := []string{"one", "one", "", "two", "two"} // the last one stays, and "" is an outage
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		page := versions[min(int(requests.Add(1)), len(versions))-1]
		if page == "" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, page)
	}))
	defer site.Close()
	for _, want := range []string{"watch source STOPPED 2 0 1", "watch source STOPPED 0 0 0"} {
		var out strings.Builder
		c := exec.CommandContext(t.Context(), os.Args[0], "run", "-", "-b", cluster.Addrs()[0])
		c.Stdin = strings.NewReader("name=watch\nconnector.class=Watch\ntopic=pages\npoll.interval.ms=10\n" +
			"value.converter=StringConverter\nurl=" + site.URL)
		c.Stdout = &out
		c.Stderr = t.Output()
		enough := requests.Load() + int64(len(versions))
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
		for end := time.Now().Add(time.Minute); requests.Load() < enough && time.Now().Before(end); {
			time.Sleep(10 * time.Millisecond)
		}
		_ = c.Process.Signal(syscall.SIGTERM) // Wait reports an earlier end
		if err := c.Wait(); err != nil || !strings.HasSuffix(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Fatalf("%v, want %s in\n%s", err, want, &out)
		}
	}
	if values := embed.Values(cluster.ReadAll("pages")); !slices.Equal(values, []string{"one", "two"}) {
		t.Errorf("the topic has %q", values)
	}
}

func TestNoDriverIsLinked(t *testing.T) {
	packages, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, unwanted := range []string{"jackc/pgx", "minio-go", "parquet-go", "troupe/node"} {
		if strings.Contains(string(packages), unwanted) {
			t.Errorf("a program of one's own links %s", unwanted)
		}
	}
}
