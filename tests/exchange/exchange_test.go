//go:build integration

// Package exchange checks that unmodified clients read each other's records through the real
// binary. The clients are kcat, Kafka's console producer and consumer, troupe produce and consume,
// and franz-go. Each writes the same records with each codec into one partition: keys, headers, a
// value of 1 MB, empty and null keys and values. Then each reads the whole partition by offset and
// must get the records of all clients byte for byte.
//
// The tests need kcat and Kafka's tools, which need Java. Without them a test is skipped, or fails
// with TROUPE_CI=1.
package exchange

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

const topic = "exchange"

// messageBytesMax is the largest batch for the topic and the clients. A value of 1 MB and its
// header exceed Kafka's default.
const messageBytesMax = "4000000"

// record is a record that one client writes and all clients must read.
type record struct {
	key, value *string
	header     string // the value of its only header, "from", which names the producer and codec
}

// client is a program that writes and reads records.
type client interface {
	name() string
	// produce writes records to partition 0 in order. All have the same header.
	produce(t *testing.T, b *broker.Broker, codec string, records []record)
	// consume reads partition 0 from its start to its end, which is at offset n.
	consume(t *testing.T, b *broker.Broker, n int) []record
}

var codecs = []string{"none", "gzip", "snappy", "lz4", "zstd"}

// TestEveryDirection has each client write with each codec, and each client read everything.
func TestEveryDirection(t *testing.T) {
	clients := []client{newKcat(t), troupe{}, franz{}}
	if long.Wanted() {
		clients = slices.Insert(clients, 1, client(newConsole(t)))
	} else {
		t.Log("without Kafka's console clients: run with -tags integration for all")
	}
	b := broker.New(t, t.TempDir())
	b.Start()
	b.CreateTopic(t, topic, 1, map[string]string{"max.message.bytes": messageBytesMax})
	var want []record
	for _, c := range clients {
		for _, codec := range codecs {
			records := sample(c.name() + "-" + codec)
			c.produce(t, b, codec, records)
			want = append(want, records...)
		}
	}
	for _, c := range clients {
		t.Run(c.name()+" reads", func(t *testing.T) { compare(t, c.consume(t, b, len(want)), want) })
	}
	t.Run("codecs", func(t *testing.T) { checkCodecs(t, b, clients) })
}

// sample returns the records that a producer writes with one codec. The last one's value is null,
// which kcat needs.
func sample(from string) []record {
	text := func(s string) *string { return &s }
	return []record{
		{text("key"), text("a value: with a separator, ünïcode and " + from), from},
		{text("empty value"), text(""), from},
		{text(""), text("empty key"), from},
		{nil, text("null key " + from), from},
		{text("big"), text(big(1 << 20)), from},
		{text("null value"), nil, from},
	}
}

// big returns text that compresses, but not to almost nothing.
func big(size int) string {
	random := rand.New(rand.NewPCG(1, 2))
	var s strings.Builder
	for s.Len() < size {
		s.WriteString(strings.Repeat(string(rune('a'+random.IntN(26))), 1+random.IntN(8)))
	}
	return s.String()[:size]
}

// compare checks that a client has read the records that were written, in order.
func compare(t *testing.T, got, want []record) {
	if len(got) != len(want) {
		t.Errorf("%d records, want %d", len(got), len(want))
	}
	for i := range min(len(got), len(want)) {
		g, w := got[i], want[i]
		if g.header != w.header || quoted(g.key) != quoted(w.key) || quoted(g.value) != quoted(w.value) {
			t.Errorf("record %d is %s, want %s", i, g, w)
		}
	}
}

// quoted returns a text in quotes, or null without quotes.
func quoted(s *string) string {
	if s == nil {
		return "null"
	}
	return "'" + *s + "'"
}

func (r record) String() string {
	short := func(s string) string {
		if len(s) > 60 {
			return s[:60] + "…"
		}
		return s
	}
	return short(quoted(r.key)) + " = " + short(quoted(r.value)) + " from " + r.header
}
