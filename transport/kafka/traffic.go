package kafka

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka/session"
)

const (
	// topicClientsMax and trafficClientsMax bound the clients that are kept for a topic and for all.
	// Each topic may have its first two in any case.
	topicClientsMax   = 32
	trafficClientsMax = 20_000
	// clientNameMax is the length at which the names of a client are cut.
	clientNameMax = 128
	// clientKeptFor is how long a client is listed after its last records.
	clientKeptFor = time.Hour
	// topicUsesMax bounds the topics that a connection remembers.
	topicUsesMax = 10_000
)

// Traffic counts the records that Kafka clients write to each topic and fetch from it, and keeps
// the latest of these clients. Counting takes a lock once a second for each connection and topic.
// The zero value is ready.
type Traffic struct {
	// Ledger also gets the counts, by topic and by user; nil: there is none.
	Ledger *usage.Traffic
	// uncompressed counts the bytes that producers have sent without compression.
	uncompressed atomic.Int64

	mu     sync.Mutex
	topics map[message.TopicID]*topicTraffic
	// clients is the number of clients of all topics.
	clients  int
	warnings expiredWarnings
}

// ledger returns nil if there is none. t may be nil.
func (t *Traffic) ledger() *usage.Traffic {
	if t == nil {
		return nil
	}
	return t.Ledger
}

// TrafficTotals are bytes in, bytes out, records in and records out.
type TrafficTotals [4]int64

type topicTraffic struct {
	totals     [len(TrafficTotals{})]atomic.Int64
	partitions partitionCounters
	expired    expiredRecords
	// clients is guarded by Traffic.mu.
	clients []vitals.Client
}

// topicUse is the writing or the fetching of a topic by one connection.
type topicUse struct {
	topic  message.TopicID
	writes bool
}

// notedUse is when a connection has last reported a topicUse.
type notedUse struct {
	traffic *topicTraffic
	at      time.Time
	// name is the topic's name in the ledger.
	name string
	// ofTopic and ofUser are nil without a ledger.
	ofTopic, ofUser *usage.Flow
}

// countTraffic counts records that the request has written or fetched.
func (r *Request) countTraffic(id message.PartitionID, writes bool, records int64, bytes int) {
	k, use := r.conn, topicUse{id.Topic, writes}
	if k.opts.Traffic == nil {
		return
	}
	noted, known := k.topicUses[use]
	if !known || r.arrived.Sub(noted.at) >= time.Second {
		// A topic has two uses. Any beyond those keep the counters of deleted topics alive.
		if k.topicUses == nil || len(k.topicUses) >= min(topicUsesMax, 2*r.Image.TopicCount()+1) {
			k.topicUses = map[topicUse]notedUse{}
		}
		who := vitals.Client{Principal: clipName(k.principal), ClientID: clipName(r.clientID), Writes: use.writes,
			Host: access.RemoteAddress(k.clientConn.Remote()).String()}
		noted = notedUse{traffic: k.opts.Traffic.noteClient(use.topic, who, r.arrived), at: r.arrived}
		if ledger := k.opts.Traffic.Ledger; ledger != nil {
			noted.name = r.ledgerName(id.Topic)
			noted.ofTopic = ledger.Topics.Of(noted.name)
			noted.ofUser = ledger.OfUser(k.principal)
		}
		k.topicUses[use] = noted
	}
	direction := usage.Out
	if use.writes {
		direction = usage.In
	}
	if noted.ofTopic != nil {
		noted.ofTopic.Add(direction, int64(bytes), records)
		noted.ofUser.Add(direction, int64(bytes), records)
		if k.limits(r) != nil {
			k.throttling.noteMoved(noted.name, bytes)
		}
	}
	noted.traffic.totals[direction].Add(int64(bytes))
	noted.traffic.totals[2+direction].Add(records)
	noted.traffic.partitions.of(id.Index)[direction].Add(int64(bytes))
}

// ledgerName returns the name of a topic in the ledger.
func (r *Request) ledgerName(id message.TopicID) string {
	if t := r.Image.StoredTopic(id); t != nil {
		return t.Name
	}
	return usage.Other
}

// billedTopic returns the name under which the fetch counts a topic's records.
func (f *fetch) billedTopic(id message.TopicID) string {
	if f.isBackup {
		return usage.Backups
	}
	return f.r.ledgerName(id)
}

// countFetched counts the records of a partition in a response, from the wanted offset on.
func (f *fetch) countFetched(p *session.Partition) {
	s, k := &p.Result.Slice, f.r.conn
	if s.Bytes <= 0 {
		return
	}
	k.opts.Traffic.countCause(f.cause, s.Bytes)
	records := max(s.Next-max(s.First, p.Offset), 0)
	if !f.isBackup {
		f.r.countTraffic(p.Metadata.ID, false, records, s.Bytes)
	} else if ledger := k.opts.Traffic.ledger(); ledger != nil {
		ledger.Topics.Of(usage.Backups).Add(usage.Out, int64(s.Bytes), records)
		ledger.OfUser(k.principal).Add(usage.Out, int64(s.Bytes), records)
	}
}

func clipName(name string) string {
	if len(name) <= clientNameMax {
		return name
	}
	return strings.ToValidUTF8(name[:clientNameMax], "") + "…"
}

// noteClient records that a client uses a topic, in place of the oldest one if there is no room.
func (t *Traffic) noteClient(topic message.TopicID, who vitals.Client, now time.Time) *topicTraffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.topics == nil {
		t.topics = map[message.TopicID]*topicTraffic{}
	}
	if t.topics[topic] == nil {
		t.topics[topic] = &topicTraffic{}
	}
	one, oldest := t.topics[topic], 0
	for i, other := range one.clients {
		if other.Last.Before(one.clients[oldest].Last) {
			oldest = i
		}
		other.Last = time.Time{}
		if other == who {
			one.clients[i].Last = now
			return one
		}
	}
	who.Last = now
	if n := len(one.clients); n >= topicClientsMax || n >= 2 && t.clients >= trafficClientsMax {
		one.clients[oldest] = who
		return one
	}
	one.clients = append(one.clients, who)
	t.clients++
	return one
}

// Clients returns the clients of a topic in the last hour.
func (t *Traffic) Clients(topic message.TopicID, now time.Time) []vitals.Client {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.topics[topic] == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(t.topics[topic].clients), func(c vitals.Client) bool { return now.Sub(c.Last) > clientKeptFor })
}

// Totals puts what each topic has had since the start into a map.
func (t *Traffic) Totals(into map[message.TopicID]TrafficTotals) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, one := range t.topics {
		var totals TrafficTotals
		for i := range totals {
			totals[i] = one.totals[i].Load()
		}
		into[id] = totals
	}
}

// Forget drops deleted topics.
func (t *Traffic) Forget(deleted func(message.TopicID) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.topics, func(id message.TopicID, one *topicTraffic) bool {
		if !deleted(id) {
			return false
		}
		t.clients -= len(one.clients)
		return true
	})
}
