//go:build integration

// Package packages tests the files in deploy/ and the shell completion with the real binary.
package packages

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
)

const (
	deploy = "../../deploy/"
	// consolePage needs a connection of the console to its node.
	consolePage = "/transactions"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func executable(t *testing.T) string {
	t.Helper()
	path, err := broker.Executable()
	must(t, err)
	return path
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return string(text)
}

// tool returns the path of a program that .ci/deploy-tools has installed or that is on the PATH.
func tool(t *testing.T, name string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	must(t, err)
	path, err := exec.LookPath(filepath.Join(cache, "troupe-suites", "deploy", "bin", name))
	if err != nil {
		path, err = exec.LookPath(name)
	}
	broker.Need(t, err != nil, "install "+name+", as .ci/run does")
	return path
}

// output runs a command that must succeed, and returns its standard output.
func output(t *testing.T, c *exec.Cmd) string {
	t.Helper()
	var problems strings.Builder
	c.Stderr = &problems
	out, err := c.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", c, err, out, &problems)
	}
	return string(out)
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in:\n%s", part, text)
		}
	}
}

// lacks returns an error unless a text has a part.
func lacks(text, part string) error {
	if !strings.Contains(text, part) {
		return fmt.Errorf("%q is missing in: %s", part, text)
	}
	return nil
}

// refused runs a command that must fail with a message.
func refused(t *testing.T, c *exec.Cmd, message string) {
	t.Helper()
	out, err := c.CombinedOutput()
	if err == nil {
		t.Fatalf("%s has succeeded, want %q", c, message)
	}
	contains(t, string(out), message)
}

// patience bounds every wait.
const patience = 3 * time.Minute
