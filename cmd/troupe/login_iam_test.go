package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/aws"
)

func TestARefusedIAMLoginNamesNoPassword(t *testing.T) {
	client, err := kgo.NewClient(kgo.SeedBrokers("127.0.0.1:1"), kgo.DisableClientMetrics(),
		kgo.SASL(aws.Auth{}.AsManagedStreamingIAMMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	client.Close()
	if got, _ := refusalRemedy(client, kerr.SaslAuthenticationFailed); !strings.Contains(got, "AWS identity") {
		t.Errorf("the remedy is %q", got)
	}
}
