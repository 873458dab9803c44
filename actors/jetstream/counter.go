package jetstream

import (
	"encoding/json"
	"math/big"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// counter is the value of a subject in a stream of counters: the total that its last message has.
type counter struct {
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

// counterCache has the counters that were used last. The others are read from the log.
type counterCache struct {
	recent, older map[string]*counter
	// loading are the subjects whose counters are being read.
	loading map[string]bool
}

// counterCacheSize is how many counters each half of the cache has. About as many are read at a
// time.
const counterCacheSize = 5000

// get returns the counter that a message has set; nil if it is not in the cache.
func (k *counterCache) get(subject string, sequence uint64) *counter {
	for _, half := range [...]map[string]*counter{k.recent, k.older} {
		if n := half[subject]; n != nil && n.sequence == sequence {
			return n
		}
	}
	return nil
}

func (k *counterCache) put(subject string, n *counter) {
	if k.recent == nil || len(k.recent) >= counterCacheSize {
		k.older = k.recent
		k.recent = map[string]*counter{}
	}
	k.recent[subject] = n
}

// checkIncrement reads what a message adds to its counter.
func (s *Stream) checkIncrement(p *publish) *server.ApiError {
	text := p.headerValue(server.JSMessageIncr)
	if text == "" {
		if s.definition.Stream.AllowMsgCounter {
			return server.NewJSMessageIncrMissingError()
		}
		return nil
	}
	n := &counter{}
	if _, ok := n.increment.SetString(text, 10); !ok {
		return server.NewJSMessageIncrInvalidError()
	}
	switch {
	case !s.definition.Stream.AllowMsgCounter:
		return server.NewJSMessageIncrDisabledError()
	case len(p.Data) > 0:
		return server.NewJSMessageIncrPayloadError()
	case slices.ContainsFunc(p.Headers, func(h record.Header) bool {
		return string(h.Key) == server.JSMsgRollup || strings.HasPrefix(string(h.Key), content.ExpectedPrefix)
	}):
		return server.NewJSMessageIncrInvalidError()
	}
	p.counter = n
	return nil
}

// countersReady reports whether the counters are known that a message or its batch changes. If not,
// it reads them and those of the messages after it.
func (s *Stream) countersReady(i int) bool {
	if !s.definition.Stream.AllowMsgCounter {
		return true
	}
	w := &s.writer
	if len(w.counters.loading) > 0 {
		return false
	}
	s.loadCounters(&w.queue[i])
	if len(w.counters.loading) == 0 {
		return true
	}
	for j := i + 1; j < len(w.queue) && len(w.counters.loading) < counterCacheSize; j++ {
		s.loadCounters(&w.queue[j])
	}
	return false
}

// loadCounters reads the counters that a message or its batch changes, unless they are known.
func (s *Stream) loadCounters(p *publish) {
	if p.atomic != nil {
		for i := range p.atomic.Messages {
			s.loadCounters(&p.atomic.Messages[i])
		}
		return
	}
	if p.upstream != nil {
		for i := range p.upstream.waiting {
			s.loadCounters(&p.upstream.waiting[i].publish)
		}
		return
	}
	name, last := p.Subject, s.content.Last(p.Subject)
	k := &s.writer.counters
	if last == 0 || k.loading[name] || k.get(name, last) != nil {
		return
	}
	if k.loading == nil {
		k.loading = map[string]bool{}
	}
	k.loading[name] = true
	s.output(last, func(c stage.Context, r *Record) {
		k := &s.writer.counters
		delete(k.loading, name)
		n := &counter{sequence: last, broken: true}
		if r != nil {
			n = readCounter(r)
		}
		k.put(name, n)
		if len(k.loading) == 0 {
			s.flush(c)
		}
	})
}

// readCounter returns the counter that a message of the log has set.
func readCounter(r *Record) *counter {
	n := &counter{sequence: uint64(r.Offset) + 1}
	n.broken = !setTotal(&n.total, r.Data)
	if text, ok := content.Get(r.Headers, server.JSMessageCounterSources); ok {
		n.broken = json.Unmarshal([]byte(text), &n.sources) != nil || n.broken
	}
	return n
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

// count turns an increment into the message that the stream stores. before is the subject's
// counter; nil if it has none.
func (s *Stream) count(p *publish, before *counter) *server.ApiError {
	n := p.counter
	if before == nil {
		before = &counter{}
	}
	if before.broken {
		return server.NewJSMessageCounterBrokenError()
	}
	n.sources = before.sources
	if n.copied && !n.addSource(p) {
		return server.NewJSMessageCounterBrokenError()
	}
	n.total.Add(&before.total, &n.increment)
	total, err := json.Marshal(server.CounterValue{Value: n.total.String()})
	if err != nil {
		return server.NewJSMessageCounterBrokenError()
	}
	p.Data = total
	if len(n.sources) > 0 {
		sources, err := json.Marshal(n.sources)
		if err != nil {
			return server.NewJSMessageCounterBrokenError()
		}
		p.Headers = setHeader(p.Headers, server.JSMessageCounterSources, string(sources))
	}
	if most := s.definition.Stream.MaxMsgSize; most >= 0 && p.size()-len(p.Subject) > int(most) {
		return server.NewJSStreamMessageExceedsMaximumError()
	}
	if p.result == "" {
		p.result = `,"val":"` + n.total.String() + `"`
	}
	return nil
}

// addSource takes over the total of a message that was copied from another stream. The increment
// becomes the difference to the last total that was copied from there.
func (n *counter) addSource(p *publish) bool {
	source := p.headerValue(server.JSStreamSource)
	fields := strings.Split(source, " ")
	var total, before big.Int
	if len(fields) < 5 || !setTotal(&total, p.Data) {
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
	p.Headers = setHeader(p.Headers, server.JSMessageIncr, n.increment.String())
	return true
}

// setHeader returns headers in which a name has one value.
func setHeader(headers []record.Header, name, value string) []record.Header {
	rest := slices.DeleteFunc(slices.Clone(headers), func(h record.Header) bool { return string(h.Key) == name })
	return append(rest, record.Header{Key: []byte(name), Value: []byte(value)})
}
