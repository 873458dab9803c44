//go:build integration

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestRun(t *testing.T) {
	broker := embed.Start(t, embed.NATS())
	address, natsAddress := broker.Addrs()[0], broker.NATSURL()
	for round := range 2 { // the second run adds to the trail of the first
		var out strings.Builder
		if err := run(&out, natsAddress, address); err != nil {
			t.Fatalf("%v\n%s", err, &out)
		}
		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		if len(lines) != 6 || lines[1] != `request  account.anna.withdraw 30: the service replies "done: 30"` ||
			!strings.HasPrefix(lines[4], fmt.Sprintf("audit    offset %d, ", 3*round+1)) || !strings.HasSuffix(lines[4], ": anna.withdraw 30") {
			t.Errorf("unexpected output:\n%s", &out)
		}
		t.Log(&out)
	}
}
