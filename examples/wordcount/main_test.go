//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestRun(t *testing.T) {
	address := embed.Start(t).Addrs()[0]
	var out strings.Builder
	if err := run(&out, address); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if output := out.String(); !strings.Contains(output, "and the transaction fails") || !strings.Contains(output, "4 the\n") {
		t.Errorf("unexpected output:\n%s", output)
	}
}
