//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestRun(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes several seconds")
	}
	address := embed.Start(t).Addrs()[0]
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	for _, protocol := range []string{"classic", "consumer"} {
		var out strings.Builder
		if err := run(&out, address, protocol); err != nil {
			t.Fatal(err)
		}
		if lines := strings.Count(out.String(), "\n"); lines != 5 || !strings.Contains(out.String(), "member-3 leaves") {
			t.Errorf("%s: unexpected output:\n%s", protocol, &out)
		}
		t.Logf("%s:\n%s", protocol, &out)
		groups, err := admin.ListGroupsByType(t.Context(), []string{protocol})
		if err != nil || len(groups) != 1 {
			t.Errorf("the groups with the protocol %s are %v: %v", protocol, groups, err)
		}
	}
}
