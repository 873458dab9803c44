package overview

import (
	"testing"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

func TestAnotherAdvertisedAddressIsNotChecked(t *testing.T) {
	for _, c := range []struct {
		listener, advertised string
		isEvident            bool
	}{
		{"127.0.0.1:9092", "127.0.0.1:9092", true},
		{"127.0.0.1:9092", "localhost:9092", true},
		{"[::]:9092", "localhost:9092", true},
		{"10.0.0.1:9092", "10.0.0.1:9092", true},
		{"127.0.0.1:9092", "127.0.0.1:9093", false},
		{"127.0.0.1:9092", "127.0.0.2:9092", false},
		{"0.0.0.0:9092", "kafka.example:9092", false},
		{"10.0.0.1:9092", "localhost:9092", false},
	} {
		node := admin.NodeVitals{ID: 1, Address: c.advertised, Report: vitals.Report{Ports: []vitals.Port{{Kind: vitals.KafkaPort, Address: c.listener}}}}
		if got := unreachedAddresses([]admin.NodeVitals{node}); len(got) == 0 != c.isEvident {
			t.Errorf("listening on %s and advertising %s: %v", c.listener, c.advertised, got)
		}
	}
}
