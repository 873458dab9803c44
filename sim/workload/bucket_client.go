package workload

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// bucketClient is a NATS client with a key-value bucket of its own. It puts and gets one key at a
// time, so it knows what each get must return. At the end it gets all keys.
type bucketClient struct {
	natsClient

	puts int
	// entries are those that the bucket has, from the oldest on.
	entries []bucketEntry
	done    bool
}

// bucketEntry is the last acknowledged put of a key.
type bucketEntry struct {
	key   int
	value string
}

// A bucket holds bucketEntries of bucketKeys, and drops the oldest entry for a new one.
const (
	bucketKeys    = 12
	bucketEntries = 8
)

func (b *bucketClient) stream() string { return "KV_" + b.spec.Name }

func (b *bucketClient) subject(key int) string { return fmt.Sprintf("$KV.%s.k%d", b.spec.Name, key) }

// Start is part of Client.
func (b *bucketClient) Start() {
	b.createStream(map[string]any{"name": b.stream(), "subjects": []string{"$KV." + b.spec.Name + ".>"},
		"max_msgs_per_subject": 1, "max_msgs": bucketEntries, "allow_direct": true}, b.next)
}

// next begins the next operation after a pause.
func (b *bucketClient) next() {
	b.world.After(b.pace(), func() {
		switch key := b.chance.IntN(bucketKeys); {
		case b.healing:
			b.getFrom(0)
		case b.chance.IntN(2) == 0:
			b.get(key, b.next)
		default:
			b.puts++
			b.put(bucketEntry{key, strconv.Itoa(b.puts)})
		}
	})
}

// put publishes a value until it is acknowledged. Its id keeps it from being stored twice.
func (b *bucketClient) put(e bucketEntry) {
	b.ask(b.subject(e.key), "Nats-Msg-Id: "+e.value, e.value, func(_ answer, ok bool) {
		if !ok {
			b.world.After(b.pace(), func() { b.put(e) })
			return
		}
		b.entries = append(slices.DeleteFunc(b.entries, func(old bucketEntry) bool { return old.key == e.key }), e)
		b.entries = b.entries[max(0, len(b.entries)-bucketEntries):]
		b.get(e.key, b.next)
	})
}

// get asks for a key until there is an answer, and checks it.
func (b *bucketClient) get(key int, then func()) {
	b.request("$JS.API.DIRECT.GET."+b.stream()+"."+b.subject(key), "", nil, 200*time.Millisecond, func(m *message.NATSMessage) {
		if m == nil || len(m.Data) == 0 && !strings.HasPrefix(string(m.Header), "NATS/1.0 404") {
			b.world.After(b.pace(), func() { b.get(key, then) })
			return
		}
		want := ""
		if i := slices.IndexFunc(b.entries, func(e bucketEntry) bool { return e.key == key }); i >= 0 {
			want = b.entries[i].value
		}
		if string(m.Data) != want {
			b.history.Fail(check.BucketReadsOwnWrites, "After %d puts, %s has the value %q instead of %q.", b.puts, b.subject(key), m.Data, want)
			return
		}
		then()
	})
}

// getFrom gets the keys from one on.
func (b *bucketClient) getFrom(key int) {
	b.done = key == bucketKeys
	if !b.done {
		b.get(key, func() { b.getFrom(key + 1) })
	}
}

// Heal is part of Client.
func (b *bucketClient) Heal() { b.healing = true }

// Waiting is part of Client.
func (b *bucketClient) Waiting() string {
	if b.done {
		return ""
	}
	return fmt.Sprintf("%s has not read all keys after %d puts", b.spec.Name, b.puts)
}
