//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestRun(t *testing.T) {
	var out strings.Builder
	if err := run(&out, embed.Start(t).Addrs()[0]); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if !strings.Contains(out.String(), "the 3\n") || !strings.Contains(out.String(), "dog 2\n") {
		t.Errorf("unexpected output:\n%s", &out)
	}
}
