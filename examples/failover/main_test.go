//go:build integration

package main

import (
	"strings"
	"testing"
)

func TestRun(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes several seconds")
	}
	var out strings.Builder
	if err := run(&out, ""); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if !strings.Contains(out.String(), "acknowledged records are there, each once and in order") {
		t.Errorf("unexpected output:\n%s", &out)
	}
	t.Logf("\n%s", &out)
}
