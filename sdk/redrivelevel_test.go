//go:build integration

package sdk_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestAReasonIgnoresCaseFromLevel5(t *testing.T) {
	for level, want := range map[string]int{"4": 0, "5": 1} {
		cluster := embed.Start(t, embed.Set("feature.level.hold", level))
		cluster.CreateTopic("in", 1)
		cluster.CreateTopic("in.dead-letters", 1)
		letter := kgo.StringRecord("v")
		headers := map[string]string{"group": "g", "topic": "in", "partition": "0", "offset": "0", "reason": "Timeout"}
		for name, value := range headers {
			letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: "dead-letter-" + name, Value: []byte(value)})
		}
		cluster.Write("in.dead-letters", letter)
		client, err := sdk.Connect(t.Context(), cluster.Addrs()[0])
		if err != nil {
			t.Fatal(err)
		}
		options := sdk.RedriveOptions{DeadLetters: []string{"in.dead-letters"}, Reason: "timeout"}
		if got, err := client.Redrive(t.Context(), "g", options); err != nil || got != want {
			t.Errorf("level %s returns %d letters: %v", level, got, err)
		}
		client.Close()
	}
}
