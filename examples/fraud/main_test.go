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
	if out.String() != "card-3 pays 25 euros in Norway, and draws 900 in Chile\n" {
		t.Errorf("unexpected output:\n%s", &out)
	}
}
