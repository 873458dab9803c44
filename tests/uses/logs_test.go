//go:build integration

// Package uses tests the examples that are scripts. An example in Go has its test beside it.
package uses

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

func TestLogs(t *testing.T) {
	const example = "../../examples/logs/"
	guide, err := os.ReadFile(example + "README.md")
	if err != nil {
		t.Fatal(err)
	}
	addToolsToPath(t)
	address := broker.Serve(t, nil)
	work := t.TempDir()
	t.Setenv("TMPDIR", work)
	for range 2 {
		got := outputOf(t, example+"run", "--bootstrap", address)
		if !strings.Contains(string(guide), "```output\n"+got+"```") {
			t.Fatalf("the guide lacks this output:\n%s", got)
		}
	}

	tables, err := filepath.Glob(work + "/*/lake/ops/logs")
	if err != nil || len(tables) != 2 {
		t.Fatalf("two runs have left the tables %v: %v", tables, err)
	}
	topic := filepath.Base(strings.TrimSuffix(tables[0], "/lake/ops/logs"))
	letters := outputOf(t, "troupe", "consume", topic+".dead-letters", "--from", "start", "--until-end", "-b", address)
	if strings.Count(letters, "\n") != 1 || !strings.Contains(letters, "this time zone does not exist") {
		t.Errorf("the dead letters are:\n%s", letters)
	}
	// The time zone, quotes, a backslash and UTF-8 arrive intact, and in each host's order.
	const want = `09:00:03|postgres|crit|could not extend file "base/5/16384": No space left on device
09:00:02|nginx|info|GET /stores/Köln 200
09:00:09|shop|warning|unknown user SHOP\guest
`
	query := "SELECT make_timestamp(epoch_us(time))::TIME, program, level, message " +
		"FROM iceberg_scan('" + tables[0] + "') WHERE host != 'web-1' ORDER BY host, _kafka_offset"
	if got := outputOf(t, "duckdb", "-list", "-noheader", "-c", query); got != want {
		t.Errorf("the table has:\n%swant:\n%s", got, want)
	}
}

// addToolsToPath puts troupe, syslog-ng and duckdb on the PATH.
func addToolsToPath(t *testing.T) {
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	tools := filepath.Join(cache, "troupe-suites", "logs")
	_, err = os.Stat(filepath.Join(tools, "installed"))
	broker.Need(t, err != nil, "syslog-ng and DuckDB are missing: run .ci/logs-tools")
	t.Setenv("PATH", filepath.Dir(broker.Command(t).Path)+":"+tools+"/bin:"+os.Getenv("PATH"))
}

func outputOf(t *testing.T, program string, args ...string) string {
	t.Helper()
	c := exec.Command(program, args...)
	c.Stderr = t.Output()
	out, err := c.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", program, err, out)
	}
	return string(out)
}
