package recordfile

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

func TestRegistriesAreThoseThatTheClientReaches(t *testing.T) {
	node := func(address string, port vitals.Port) admin.NodeVitals {
		port.Kind = vitals.RegistryPort
		ports := []vitals.Port{{Kind: vitals.KafkaPort, Address: "[::]:9092"}, port}
		return admin.NodeVitals{Address: address, Report: vitals.Report{Ports: ports}}
	}
	got := registryURLs([]admin.NodeVitals{
		{Address: "down:9092"},
		node("a:9092", vitals.Port{Address: "[::]:8081"}),
		node("b:9092", vitals.Port{Address: "0.0.0.0:8082", Encrypted: true}),
		node("c:9092", vitals.Port{Address: "127.0.0.1:8083", Local: true}),
		node("localhost:9092", vitals.Port{Address: "127.0.0.1:8084", Local: true}),
		node("d:9092", vitals.Port{Address: "192.0.2.4:8085"}),
	}, []string{"b:9092"})
	want := []string{"https://b:8082", "http://a:8081", "http://127.0.0.1:8084", "http://192.0.2.4:8085"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
