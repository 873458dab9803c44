package admission

import (
	"encoding/json"
	"math/big"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Counter is the value of a subject in a stream of counters: the total that its last message has.
type Counter struct {
	// increment is what that message has added.
	increment big.Int
	total     big.Int
	// sources are the last totals that were copied from other streams, by stream and subject.
	sources server.CounterSources
	// sequence is the message's. It is not known before the message is in the log.
	sequence uint64
	// broken is set if the message has no total.
	broken bool
	// copied: the message comes from another stream, and has that stream's total.
	copied bool
}

// CopiedCounter returns the counter of a message from another stream, which has that one's total.
func CopiedCounter() *Counter { return &Counter{copied: true} }

// Total returns the value in decimal digits.
func (n *Counter) Total() string { return n.total.String() }

// Counters is a cache of the counters that were used last. The others are read from the log.
type Counters struct {
	recent, older map[string]*Counter
	// loading are the subjects whose counters are being read.
	loading map[string]bool
}

// CountersMax is how many counters each half of the cache has. About as many are read at a time.
const CountersMax = 5000

// get returns the counter that a message has set; nil if it is not in the cache.
func (k *Counters) get(subject string, sequence uint64) *Counter {
	for _, half := range [...]map[string]*Counter{k.recent, k.older} {
		if n := half[subject]; n != nil && n.sequence == sequence {
			return n
		}
	}
	return nil
}

// Stored notes that the message which has set a counter is in the log, with a sequence.
func (k *Counters) Stored(subject string, sequence uint64, n *Counter) {
	n.sequence = sequence
	if k.recent == nil || len(k.recent) >= CountersMax {
		k.older = k.recent
		k.recent = map[string]*Counter{}
	}
	k.recent[subject] = n
}

// Loading returns how many counters are being read.
func (k *Counters) Loading() int { return len(k.loading) }

// Load reports whether the last message of a subject has to be read, and then waits for Loaded.
// last is its sequence; 0: there is none.
func (k *Counters) Load(subject string, last uint64) bool {
	if last == 0 || k.loading[subject] || k.get(subject, last) != nil {
		return false
	}
	if k.loading == nil {
		k.loading = map[string]bool{}
	}
	k.loading[subject] = true
	return true
}

// Loaded takes the message that Load has asked for. One that cannot be read has no data, and its
// counter is broken.
func (k *Counters) Loaded(subject string, sequence uint64, headers []record.Header, data []byte) {
	n := &Counter{}
	n.broken = !setTotal(&n.total, data)
	if text, ok := content.Get(headers, server.JSMessageCounterSources); ok {
		n.broken = json.Unmarshal([]byte(text), &n.sources) != nil || n.broken
	}
	delete(k.loading, subject)
	k.Stored(subject, sequence, n)
}

// checkIncrement reads what a message adds to its counter.
func (r Rules) checkIncrement(m *Message) *server.ApiError {
	text := m.header(server.JSMessageIncr)
	if text == "" {
		if r.Config.AllowMsgCounter {
			return server.NewJSMessageIncrMissingError()
		}
		return nil
	}
	n := &Counter{}
	if _, ok := n.increment.SetString(text, 10); !ok {
		return server.NewJSMessageIncrInvalidError()
	}
	switch {
	case !r.Config.AllowMsgCounter:
		return server.NewJSMessageIncrDisabledError()
	case len(m.Data) > 0:
		return server.NewJSMessageIncrPayloadError()
	case slices.ContainsFunc(m.Headers, func(h record.Header) bool {
		return string(h.Key) == server.JSMsgRollup || strings.HasPrefix(string(h.Key), content.ExpectedPrefix)
	}):
		return server.NewJSMessageIncrInvalidError()
	}
	m.Counter = n
	return nil
}

// setTotal reads a total from a message's payload.
func setTotal(total *big.Int, data []byte) bool {
	var v server.CounterValue
	if json.Unmarshal(data, &v) != nil {
		return false
	}
	_, ok := total.SetString(v.Value, 10)
	return ok
}

// Count turns an increment into the message that the stream stores.
func (x *State) Count(m *Message) *server.ApiError { return x.rules.count(m, x.counter(m.Subject)) }

// count adds an increment to before, which is the subject's counter; nil if it has none.
func (r Rules) count(m *Message, before *Counter) *server.ApiError {
	n := m.Counter
	if before == nil {
		before = &Counter{}
	}
	if before.broken {
		return server.NewJSMessageCounterBrokenError()
	}
	n.sources = before.sources
	if n.copied && !n.addSource(m) {
		return server.NewJSMessageCounterBrokenError()
	}
	n.total.Add(&before.total, &n.increment)
	total, err := json.Marshal(server.CounterValue{Value: n.total.String()})
	if err != nil {
		return server.NewJSMessageCounterBrokenError()
	}
	m.Data = total
	if len(n.sources) > 0 {
		sources, err := json.Marshal(n.sources)
		if err != nil {
			return server.NewJSMessageCounterBrokenError()
		}
		m.Headers = setHeader(m.Headers, server.JSMessageCounterSources, string(sources))
	}
	if most := r.Config.MaxMsgSize; most >= 0 && m.size()-len(m.Subject) > int(most) {
		return server.NewJSStreamMessageExceedsMaximumError()
	}
	return nil
}

// addSource takes over the total of a message that was copied from another stream. The increment
// becomes the difference to the last total that was copied from there.
func (n *Counter) addSource(m *Message) bool {
	source := m.header(server.JSStreamSource)
	fields := strings.Split(source, " ")
	var total, before big.Int
	if len(fields) < 5 || !setTotal(&total, m.Data) {
		return false
	}
	name, subject := fields[0], fields[4]
	sources := server.CounterSources{}
	for stream, totals := range n.sources {
		sources[stream] = totals
	}
	totals := map[string]string{}
	for other, text := range n.sources[name] {
		totals[other] = text
	}
	before.SetString(totals[subject], 10)
	totals[subject] = total.String()
	sources[name] = totals
	n.sources = sources
	n.increment.Sub(&total, &before)
	m.Headers = setHeader(m.Headers, server.JSMessageIncr, n.increment.String())
	return true
}
