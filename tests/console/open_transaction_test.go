//go:build integration

package console

import (
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

func TestNothingTearsAnOpenTransactionUnasked(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil, nil)
	protectFill(t, n, "orders", 1, 1)
	topicsCommit(t, n, "billing", "orders", 0)
	open := n.NewClient(t, kgo.TransactionalID("open"))
	must(t, open.BeginTransaction())
	must(t, open.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "orders"}).FirstErr())
	must(t, n.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())

	c := newPortClient(t, n.Console)
	c.expect(http.StatusOK, `{"incomplete":"an open transaction holds back the newest 3 records`, "/records-export?topic=orders", "")
	c.expect(http.StatusOK, "A transaction is open in it.", "/delete-topic?topic=orders", "")
	c.expect(http.StatusOK, "A transaction is open in it.", "/set-topic-setting?setting=retention.ms&topic=orders", "value=1s")
	c.expect(http.StatusOK, "In orders/0 it skips the beginning of an open transaction", "/reset-offsets?group=billing", "to=end")
	protectFill(t, n, "two", 2, 1)
	topicsCommit(t, n, "half", "two", 3)
	c.expect(http.StatusOK, "and skip 37.", "/reset-offsets?group=half", "to=end")
	c.expect(http.StatusOK, "starts at the oldest record", "/reset-offsets?group=half", "to=start")
	c.expect(http.StatusConflict, "begins at offset 20", "/delete-records?topic=orders", "offset=21")
	c.expect(http.StatusOK, "holds back the newest 3 records", "/delete-records?topic=orders", "offset=")
	staleAsk(t, n, "delete-records?topic=orders", "offset=", http.StatusOK, func() {})
	c.expect(http.StatusConflict, "begin with an open transaction", "/delete-records?topic=orders", "offset=")

	for place, succeeds := range map[string]bool{"orders=end": true, "orders/0=-1": true, "orders/0=21": false, "orders=0s": false} {
		out, err := broker.Command(t, "topic", "delete-records", place, "-b", n.Addr).CombinedOutput()
		if succeeds != (err == nil) || !strings.Contains(string(out), "an open transaction begins at offset 20") {
			t.Errorf("%s gives %v: %s", place, err, out)
		}
	}
	must(t, open.EndTransaction(t.Context(), kgo.TryCommit))
	outageShows(t, c, "/records-export?topic=orders", `"offset":20,`, `"offset":21,`, `"offset":22,`)
}
