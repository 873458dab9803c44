package bounded

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// emptyResponseMax is the size of a fetch response that can have no more than a tiny batch.
const emptyResponseMax = 128

// Consumer bounds the records of one consuming client of franz-go. That client needs its Options,
// and is polled only through it. Closing the client releases the consumer's memory.
//
// franz-go decodes a whole response as soon as it arrives. So the consumer delays the arrival, in
// a hook of the connection, and ends the decoding with an error of the decompressor. It must never
// wait in the decompressor: a rebalance waits for that, and keeps polls from freeing memory.
//
// franz-go counts such a cut as a failed fetch, so the consumer also cancels the retry backoff.
type Consumer struct {
	budget       *budget
	decompressor kgo.Decompressor
	backoff      func(failures int) time.Duration
	expansion    expansion
	// client and its limits are set once, before it fetches.
	client                             *kgo.Client
	minBytes, maxBytes, partitionBytes int32
	// resets is set if the client resets an offset that is out of range.
	resets bool
	// wasCut has the partitions that were cut since their last such offset. Only Poll uses it.
	wasCut map[partitionID]bool

	// The budget's lock guards the rest.
	account
	// brokers has each broker that has answered a fetch. Each can have a response in memory.
	brokers []int32
	// polled is the memory of the last poll's records, until the next poll.
	polled int64
	// promised is the part of held that admitted responses have not decoded yet.
	promised int64
	// left is how much these responses may still decode.
	left int64
	// others is what other consumers held at the last admission.
	others int64
	// cuts is at least the number of cut responses whose backoff franz-go has not asked for yet, and
	// at most one for each broker.
	cuts     int64
	isClosed bool
}

// NewConsumer takes the name under which Use reports the consumer. like has the decompressor and
// the retry backoff that the consumer's client would have otherwise. It may be closed.
func NewConsumer(name string, like *kgo.Client) *Consumer {
	return &Consumer{budget: process, decompressor: decompressorOf(like), account: account{name: name},
		backoff: like.OptValue(kgo.RetryBackoffFn).(func(int) time.Duration), wasCut: map[partitionID]bool{}}
}

// Options must follow the client's other options.
func (c *Consumer) Options() []kgo.Opt {
	return []kgo.Opt{kgo.WithHooks(hooks{c}), kgo.WithDecompressor(decompressFunc(c.decompress)),
		kgo.RetryBackoffFn(c.retryBackoff)}
}

// retryBackoff returns no pause after a cut. franz-go calls it as soon as it has decoded the
// response. A request that fails at that moment can take the cut's place, which costs one pause.
func (c *Consumer) retryBackoff(failures int) time.Duration {
	c.budget.mu.Lock()
	isCut := c.cuts > 0
	c.cuts = max(c.cuts-1, 0)
	c.budget.mu.Unlock()
	if isCut {
		return 0
	}
	return c.backoff(failures)
}

// Part returns the memory for the consumer's records, with those that its owner keeps.
func (c *Consumer) Part() int64 { return c.budget.part() }

// Keep sets the memory of the records that the owner keeps beyond the next poll. Fetches become
// smaller by that much.
func (c *Consumer) Keep(bytes int64) {
	c.budget.mu.Lock()
	defer c.budget.mu.Unlock()
	c.kept = bytes
}

// Waited returns for how long a response has been waiting for memory, or zero.
func (c *Consumer) Waited() time.Duration {
	c.budget.mu.Lock()
	defer c.budget.mu.Unlock()
	for _, w := range c.budget.queue {
		if w.account == &c.account {
			return time.Since(w.since)
		}
	}
	return 0
}

// Poll is PollRecords of the client. It takes the records of the last poll to be garbage. The
// result can have partitions without records.
func (c *Consumer) Poll(ctx context.Context, most int) kgo.Fetches {
	c.setPolled(0)
	fetches := c.client.PollRecords(ctx, most)
	var bytes int64
	for _, fetch := range fetches {
		for _, topic := range fetch.Topics {
			for i := range topic.Partitions {
				p := &topic.Partitions[i]
				p.Err = c.errorOf(partitionID{topic.Topic, p.Partition}, p.Err)
				bytes += memoryOf(p.Records)
			}
		}
	}
	c.setPolled(bytes)
	return fetches
}

type partitionID struct {
	topic  string
	number int32
}

// errorOf returns a partition's error for the caller. After five failed fetches in a row, franz-go
// reports an offset that is out of range although it resets it. Cuts must not have that effect.
func (c *Consumer) errorOf(p partitionID, err error) error {
	if errors.Is(err, errEnough) {
		c.wasCut[p] = true
		return nil
	}
	if c.resets && c.wasCut[p] && errors.Is(err, kerr.OffsetOutOfRange) {
		delete(c.wasCut, p)
		return nil
	}
	return lasting(err)
}

func memoryOf(records []*kgo.Record) (bytes int64) {
	for _, r := range records {
		bytes += recordOverhead + int64(len(r.Key)+len(r.Value))
		for _, h := range r.Headers {
			bytes += int64(len(h.Key) + len(h.Value))
		}
	}
	return bytes
}

// setPolled also sizes the next fetches. A fetch below the client's FetchMinBytes would be delayed.
func (c *Consumer) setPolled(bytes int64) {
	c.budget.mu.Lock()
	defer c.budget.mu.Unlock()
	c.polled = bytes
	c.recount()
	size := c.expansion.fetchBytes(c.room()/c.responses()/3, c.maxBytes)
	c.client.UpdateFetchMaxBytes(min(max(size, c.minBytes), c.maxBytes), c.partitionBytes)
}

// recount asks the client what it holds. Counting down would miss the records that no poll returns:
// aborted ones, and those of partitions that were paused or revoked.
func (c *Consumer) recount() {
	c.promised = 0
	c.hold(c.polled + c.client.BufferedFetchBytes() + c.client.BufferedFetchRecords()*recordOverhead)
}

func (c *Consumer) hold(bytes int64) {
	if !c.isClosed {
		c.budget.setHeld(&c.account, bytes)
	}
}

// room returns the memory for the records that the consumer holds.
func (c *Consumer) room() int64 { return max(c.budget.part()-c.kept, partMin) }

func (c *Consumer) responses() int64 { return int64(max(len(c.brokers), 1)) }

// arrive returns when a broker's response may be decoded.
func (c *Consumer) arrive(broker int32, bytes int) {
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Contains(c.brokers, broker) {
		c.brokers = append(c.brokers, broker)
	}
	c.recount()
	var need int64
	if bytes > emptyResponseMax {
		need = int64(float64(bytes) * c.expansion.ratio())
		b.admit(c.client.Context(), &c.account, need)
		c.expansion.age()
	}
	free := c.room() - c.held
	c.left = max(min(max(c.left, 0)+free/c.responses(), free), 1)
	c.others = b.held - c.held
	c.promised += need
	c.hold(c.held + need)
}

func (c *Consumer) decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	b := c.budget
	share := b.share()
	if share < ampleShare {
		b.decompressing.Lock()
		defer b.decompressing.Unlock()
	}
	b.mu.Lock()
	// Many responses can be admitted before any shows its size, so the bound is checked again.
	hasEnough := c.left <= 0 || b.held-c.held > c.others+share || b.held-c.promised >= 2*share
	if hasEnough {
		c.cuts = min(c.cuts+1, c.responses())
	}
	b.mu.Unlock()
	if hasEnough {
		return nil, errEnough
	}
	plain, err := c.decompressor.Decompress(src, codec)
	c.spend(int64(len(plain)))
	return plain, err
}

// spend counts bytes that were decoded.
func (c *Consumer) spend(bytes int64) {
	c.budget.mu.Lock()
	defer c.budget.mu.Unlock()
	expected := min(bytes, c.promised)
	c.promised -= expected
	c.left -= bytes
	c.hold(c.held + bytes - expected)
}

// Resets reports whether a client resets an offset that is out of range, or returns an error.
func Resets(client *kgo.Client) bool {
	return client.OptValue(kgo.ConsumeResetOffset) != kgo.NoResetOffset() &&
		client.OptValue(kgo.ConsumeStartOffset) != kgo.NewOffset().AtCommitted()
}

// hooks has the methods that franz-go calls.
type hooks struct{ c *Consumer }

// OnNewClient implements kgo.HookNewClient. It ignores clients that copy the first one's options.
func (h hooks) OnNewClient(client *kgo.Client) {
	c, b := h.c, h.c.budget
	if c.client != nil {
		return
	}
	c.client = client
	c.minBytes, _ = client.OptValue(kgo.FetchMinBytes).(int32)
	c.maxBytes, _ = client.OptValue(kgo.FetchMaxBytes).(int32)
	c.partitionBytes, _ = client.OptValue(kgo.FetchMaxPartitionBytes).(int32)
	c.resets = Resets(client)
	b.readers.Add(1)
	b.mu.Lock()
	b.accounts = append(b.accounts, &c.account)
	b.mu.Unlock()
	c.setPolled(0)
}

// OnClientClosed implements kgo.HookClientClosed.
func (h hooks) OnClientClosed(client *kgo.Client) {
	c, b := h.c, h.c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if client == c.client && !c.isClosed {
		c.hold(0)
		c.isClosed = true
		b.readers.Add(-1)
		b.accounts = slices.DeleteFunc(b.accounts, func(a *account) bool { return a == &c.account })
	}
}

// OnBrokerRead implements kgo.HookBrokerRead. Fetches have a connection of their own.
func (h hooks) OnBrokerRead(broker kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, err error) {
	if key == kmsg.Fetch.Int16() && err == nil {
		h.c.arrive(broker.NodeID, bytes)
	}
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (h hooks) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.FetchBatchMetrics) {
	bytes := h.c.expansion.add(batch)
	if bytes > 0 && batch.CompressionType != uint8(kgo.CodecNone) {
		bytes -= int64(batch.UncompressedBytes) // decompress has counted them
	}
	h.c.spend(bytes)
}
