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
	output := out.String()
	if !strings.HasPrefix(output, `sent "Your password"`) {
		t.Errorf("the urgent job is not the first:\n%s", output)
	}
	for _, want := range []string{`"News" to busy@example.com at delivery 3`, `sent "How was it?"`, `dead letter: "News" to nobody`} {
		if !strings.Contains(output, want) {
			t.Errorf("the output lacks %s:\n%s", want, output)
		}
	}
}
