//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestRun(t *testing.T) {
	address := embed.Start(t, embed.Set("log.cleaner.backoff.ms", "200")).Addrs()[0]
	var out strings.Builder
	if err := run(&out, address); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if output := out.String(); !strings.Contains(output, "records make a table of 4 rows: row-1=996 row-2=997 row-3=998 row-4=999") {
		t.Errorf("unexpected output:\n%s", output)
	}
	t.Log(&out)
}
