//go:build integration

package admin

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestACordonIsLiftedAlthoughItsNodeRespondedLate(t *testing.T) {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.Serve(t, nil)))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	isCordoned := func() bool {
		q := settingsRequest(kmsg.ConfigResourceTypeBroker, []string{"1"}, cordonedDirs)
		r, err := q.RequestWith(t.Context(), client)
		if err != nil {
			t.Fatal(err)
		}
		return stringOrEmpty(r.Resources[0].Configs[0].Value) != ""
	}
	withoutResponse := &Cluster{Nodes: []Node{{ID: 1, State: Alive}}}
	for _, on := range []bool{false, true, false} {
		if err := cordon(t.Context(), client, withoutResponse, 1, on); err != nil {
			t.Fatal(err)
		}
		wait.Equal(t, time.Minute, on, isCordoned)
	}
}
