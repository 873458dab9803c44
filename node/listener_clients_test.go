//go:build integration

package node

import (
	"context"
	"crypto/tls"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"
	"github.com/segmentio/kafka-go"
	saslplain "github.com/segmentio/kafka-go/sasl/plain"
	saslscram "github.com/segmentio/kafka-go/sasl/scram"
)

// TestOtherClientsAtEachProtocol checks sarama, with both versions of the handshake, and kafka-go.
func TestOtherClientsAtEachProtocol(t *testing.T) {
	metrics.UseNilMetrics = true // sarama's metrics leave a goroutine
	store, authorities := keyStore(t, t.TempDir(), time.Hour)
	n := secureNode(t, store)
	for _, version := range []int16{sarama.SASLHandshakeV0, sarama.SASLHandshakeV1} {
		for listener, encrypted := range map[int]bool{2: false, 3: true} {
			config := sarama.NewConfig()
			config.Net.SASL.Enable = true
			config.Net.SASL.User = "alice"
			config.Net.SASL.Password = "secret"
			config.Net.SASL.Version = version
			config.ApiVersionsRequest = version > sarama.SASLHandshakeV0
			config.Net.TLS.Enable = encrypted
			config.Net.TLS.Config = &tls.Config{RootCAs: authorities}
			client, err := sarama.NewClient([]string{n.listeners[listener].Addr().String()}, config)
			if err != nil {
				t.Errorf("sarama with version %d of the handshake: %v", version, err)
				continue
			}
			client.Close()
		}
	}
	byPlain := saslplain.Mechanism{Username: "alice", Password: "secret"}
	byScram, err := saslscram.Mechanism(saslscram.SHA512, "admin", "first")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	for name, d := range map[string]*kafka.Dialer{"PLAIN": {SASLMechanism: byPlain}, "SCRAM": {SASLMechanism: byScram}} {
		d.TLS = &tls.Config{RootCAs: authorities, ServerName: "127.0.0.1"}
		conn, err := d.DialContext(ctx, "tcp", n.listeners[3].Addr().String())
		if err != nil {
			t.Errorf("kafka-go with %s: %v", name, err)
			continue
		}
		if _, err := conn.Brokers(); err != nil {
			t.Errorf("kafka-go with %s: %v", name, err)
		}
		conn.Close()
	}
}
