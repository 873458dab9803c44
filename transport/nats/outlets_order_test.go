package nats

import "testing"

func TestAClientThatWatchesRequestsGetsResponsesFromTheServer(t *testing.T) {
	for filter, want := range map[string]bool{"_INBOX.a.*": true, "$JS.API.CONSUMER.MSG.NEXT.orders.worker": false} {
		k := &localClient{outlets: &outlets{}, plain: true}
		k.Subscribed("1", filter, "")
		if got := k.mayBypass(); got != want {
			t.Errorf("after a subscription to %s, responses bypass the server: %v", filter, got)
		}
	}
}
