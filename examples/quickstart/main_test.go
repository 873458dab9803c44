//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestRun(t *testing.T) {
	address := embed.Start(t).Addrs()[0]
	for range 2 {
		var out strings.Builder
		if err := run(&out, address); err != nil {
			t.Fatal(err)
		}
		if output := out.String(); !strings.HasPrefix(output, "written: partition 0, offset ") || !strings.Contains(output, "read: when=") {
			t.Errorf("unexpected output %q", output)
		}
	}
}
