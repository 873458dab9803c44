package nats

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOneDeniedSubscriptionAmongManyEndsTheConnection(t *testing.T) {
	l, publish := secured(t, topicRule(kmsg.ACLOperationRead))
	closed := make(chan struct{})
	alice, _ := client(t, l, "alice", nats.NoReconnect(), nats.ClosedHandler(func(*nats.Conn) { close(closed) }))
	const count = 3000
	for i := range count {
		if _, err := alice.SubscribeSync(fmt.Sprint("orders.", i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := alice.FlushTimeout(time.Minute); err != nil {
		t.Fatal(err)
	}
	for i := 2 * count; i >= count; i -= 100 { // only the last rule denies a subscription
		deny := topicRule(kmsg.ACLOperationRead)
		deny.Permission = kmsg.ACLPermissionTypeDeny
		deny.Name = fmt.Sprint("orders.", i-1)
		publish(deny)
	}
	await(t, closed)
}
