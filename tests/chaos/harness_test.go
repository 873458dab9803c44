//go:build integration && unix

// Package chaos runs "troupe chaos" on services with real clients. The numbers C1 to C11 name
// the statements in docs/design/services.md.
package chaos

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

// report is the output of --json, with the command's exit code and standard error.
type report struct {
	Verdict, Error string
	Input, Results int
	Faults         []verdict

	code     int
	problems string
}

type verdict struct {
	Fault, Verdict, Reason, Record, Cause, Fix, Repeat, Timeline string
	Lost, Doubled, Changed, Unexpected                           wrong
	Story, Output                                                []string
	Reruns                                                       int
	FailedReruns                                                 int `json:"failed_reruns"`
}

type wrong struct {
	Count   int
	Results []string
}

func (r report) String() string {
	printed, _ := json.MarshalIndent(r, "", "  ")
	return fmt.Sprintf("exit code %d: %s\n%s", r.code, printed, r.problems)
}

// verdicts returns each fault with its verdict.
func (r report) verdicts() string {
	var all []string
	for _, v := range r.Faults {
		all = append(all, v.Fault+": "+v.Verdict)
	}
	return strings.Join(all, ", ")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func testdata(t *testing.T, name string) string {
	path, err := filepath.Abs(filepath.Join("testdata", name))
	must(t, err)
	return path
}

// withPayments returns a new directory with payments.json.
func withPayments(t *testing.T, count int) string {
	dir := t.TempDir()
	var file bytes.Buffer
	for i := range count {
		account := fmt.Sprint("a", i%40)
		value := fmt.Sprintf(`{"id":%d,"account":%q,"cents":%d}`, 10000+i, account, i*37%900)
		fmt.Fprintf(&file, `{"key":%q,"value":%q}`+"\n", account, value)
	}
	must(t, os.WriteFile(filepath.Join(dir, "payments.json"), file.Bytes(), 0o600))
	return dir
}

// command returns the command for a directory of withPayments. It is stopped with the test.
func command(t *testing.T, dir string, args ...string) *exec.Cmd {
	c := broker.Command(t, slices.Concat(
		[]string{"chaos", "--input", "payments=payments.json", "--group", "service"}, args)...)
	c.Dir = dir
	t.Cleanup(func() {
		if c.Process != nil && c.ProcessState == nil {
			_ = c.Process.Signal(syscall.SIGTERM)
		}
	})
	return c
}

// chaos runs the command with --json, and without reruns unless the arguments ask for them.
func chaos(t *testing.T, dir string, args ...string) report {
	t.Helper()
	return reportOf(t, command(t, dir, slices.Concat([]string{"--json", "--reruns", "0"}, args)...))
}

func reportOf(t *testing.T, c *exec.Cmd) (r report) {
	t.Helper()
	var problems strings.Builder
	c.Stderr = &problems
	out, err := c.Output()
	if err := json.Unmarshal(out, &r); err != nil {
		t.Fatalf("no report: %v: %s%s", err, out, &problems)
	}
	if c.ProcessState == nil {
		t.Fatal(err)
	}
	r.code = c.ProcessState.ExitCode()
	r.problems = problems.String()
	return r
}
