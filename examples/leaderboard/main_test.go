//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestRun(t *testing.T) {
	var out strings.Builder
	if err := run(&out, embed.Start(t).Addrs()[0], 2); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if !strings.HasSuffix(out.String(), "round 2: cleo 16 ben 11 dan 10 anna 6\n") {
		t.Errorf("unexpected output:\n%s", &out)
	}
}
