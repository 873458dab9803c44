package main

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
)

func TestRun(t *testing.T) {
	long.Skip(t)
	var out strings.Builder
	if err := run(&out, ""); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if !strings.Contains(out.String(), "acknowledged records are there, each once and in order") {
		t.Errorf("unexpected output:\n%s", &out)
	}
	t.Logf("\n%s", &out)
}
