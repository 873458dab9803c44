//go:build integration

package console

import (
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestAddingPartitionsNamesWhatDependsOnKeys(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil, nil)
	slipCommand(t, n, "topic create t -p 1 -c cleanup.policy=compact", "0 out:")
	must(t, n.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: []byte("k")}).FirstErr())
	c := newPortClient(t, n.Console)
	c.expect(http.StatusBadRequest, "deleted keys would return", "/add-partitions?topic=t", "partitions=2")
}
