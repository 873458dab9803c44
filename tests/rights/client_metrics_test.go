//go:build integration

package rights

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
)

// TestClientMetricsNeedNoRights sends the requests of KIP-714 from a client without any right. They
// are not among the cases, because a broker serves them only if something receives the metrics.
func TestClientMetricsNeedNoRights(t *testing.T) {
	collector := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(collector.Close)
	address := broker.Serve(t, map[string]string{"authorizer.class.name": "acl", "otel.client.metrics.endpoint": collector.URL, "log.level": "error"})
	client := dial(t, address, clientHost)
	list := client.request(kmsg.NewPtrListConfigResourcesRequest(), 1).(*kmsg.ListConfigResourcesResponse)
	if list.ErrorCode != kerr.ClusterAuthorizationFailed.Code {
		t.Fatalf("a request that needs a right gets error %d", list.ErrorCode)
	}
	s := client.request(kmsg.NewPtrGetTelemetrySubscriptionsRequest(), 0).(*kmsg.GetTelemetrySubscriptionsResponse)
	push := &kmsg.PushTelemetryRequest{ClientInstanceID: s.ClientInstanceID, SubscriptionID: s.SubscriptionID}
	if code := client.request(push, 0).(*kmsg.PushTelemetryResponse).ErrorCode; s.ErrorCode != 0 || code != 0 {
		t.Errorf("the subscription gets error %d, and the push %d", s.ErrorCode, code)
	}
}
