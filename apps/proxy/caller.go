package proxy

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk"
)

// KafkaOptions returns the options of every caller's client.
func KafkaOptions() []kgo.Opt {
	// The default partitioner stays with a partition for 64 KiB, which are hundreds of small requests.
	return []kgo.Opt{kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)),
		kgo.ClientID("troupe-proxy"), kgo.DisableClientMetrics(), kgo.DialTimeout(2 * time.Second),
		kgo.RetryTimeout(5 * time.Second), kgo.FetchMaxBytes(bodyBytesMax), kgo.BrokerMaxReadBytes(batchBytesMax)}
}

// checkDurability refuses properties with which a record could be lost after a response of 200.
func checkDurability(login *callers.Login) error {
	probe, err := kgo.NewClient(login.Options()...) // it connects to nobody
	if err != nil {
		return err
	}
	defer probe.Close()
	if probe.OptValue(kgo.RequiredAcks) != kgo.AllISRAcks() {
		return errors.New("the proxy confirms only durable records: remove acks from the client's properties")
	}
	return nil
}

// caller has the clients of one login, which all its requests share.
type caller struct {
	// principal is empty without a login, and for a token, which only the brokers read.
	principal string
	login     *callers.Login
	// canExpire is false for the operator's settings.
	canExpire bool

	client *sdk.Client
	// batchBytes is max.request.size.
	batchBytes int
	writer     writer
	topics     topics
	schemas    atomic.Pointer[schemas]
}

func (c *caller) connect(o Options) (err error) {
	// Otherwise each refresh of the metadata would create a deleted topic again.
	noCreation := link.NoTopicCreation{Opt: kgo.WithHooks()}
	// With more than its default linger, the SDK sends a request's records as soon as it has all.
	c.client, err = sdk.Connect(context.Background(), strings.Join(o.Brokers.Seeds, ","), append(c.login.Options(),
		noCreation, kgo.RecordDeliveryTimeout(o.DeliveryTimeout), kgo.ProducerLinger(time.Millisecond))...)
	if err != nil {
		return err
	}
	c.batchBytes = int(c.client.Kafka().OptValue(kgo.ProducerBatchMaxBytes).(int32))
	c.writer = writer{client: link.ClientOf(c.client), timeout: o.DeliveryTimeout}
	c.topics.kafka = c.client.Kafka()
	return nil
}

// Principal implements callers.Client.
func (c *caller) Principal() string { return c.principal }

// IsValid implements callers.Client.
func (c *caller) IsValid() bool { return !c.canExpire || c.login.IsValid() }

// Close implements callers.Client. Each record's error has gone to its request.
func (c *caller) Close() { _ = c.client.Close() }

// registry returns the caller's schemas, which are at most schemasAge old.
func (c *caller) registry() (*schemas, error) {
	if s := c.schemas.Load(); s != nil && time.Since(s.opened) < schemasAge {
		return s, nil
	}
	s, err := openSchemas(c.login)
	c.schemas.Store(s)
	return s, err
}
