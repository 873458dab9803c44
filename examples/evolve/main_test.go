//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestRun(t *testing.T) {
	cluster := embed.Start(t, embed.Registry())
	var out strings.Builder
	if err := run(&out, cluster.Addrs()[0], cluster.RegistryURL()); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	const want = `version 2 reads {Item:tea Cents:450 Currency:EUR Coupons:[]}
version 2 reads {Item:cake Cents:700 Currency:CHF Coupons:[WELCOME]}
version 1 reads {Item:tea Cents:450}
version 1 reads {Item:cake Cents:700}
`
	if refusal, rest, _ := strings.Cut(out.String(), "\n"); !strings.Contains(refusal, "Order.cents") || rest != want {
		t.Errorf("unexpected output:\n%s", &out)
	}
	t.Log(&out)
}
