//go:build integration

package jetstream

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// drawBatch draws an atomic batch: its messages, what they expect, and how it is committed. Some
// batches are not as they should be.
func drawBatch(r *rand.Rand) (name string, do operation) {
	id := fmt.Sprint("batch-", r.Uint32())
	name = "batch"
	var all []*nats.Msg
	add := func(subject string) *nats.Msg {
		m := nats.NewMsg(subject)
		m.Header.Set("Nats-Batch-Id", id)
		m.Header.Set("Nats-Batch-Sequence", strconv.Itoa(len(all)+1))
		all = append(all, m)
		return m
	}
	for range 1 + r.IntN(5) {
		m := add(fmt.Sprintf("s.%d", r.IntN(4)))
		m.Data = make([]byte, r.IntN(50))
		header, value := "", ""
		switch r.IntN(12) {
		case 0:
			header = "Nats-Msg-Id"
			value = fmt.Sprint(r.IntN(10))
		case 1:
			header = "Nats-Expected-Last-Sequence"
			value = fmt.Sprint(r.IntN(30))
		case 2:
			header = "Nats-Expected-Last-Subject-Sequence"
			value = fmt.Sprint(r.IntN(10) * r.IntN(2))
		case 3:
			header = "Nats-Rollup"
			value = []string{"sub", "all"}[r.IntN(2)]
		}
		if header != "" && r.IntN(2) == 0 {
			m.Header.Set(header, value)
			name += fmt.Sprintf(" (%s: %s)", header, value)
		}
		name += " " + m.Subject
	}
	last := all[len(all)-1]
	switch r.IntN(12) {
	case 0:
		last.Header.Set("Nats-Batch-Sequence", "9")
		name += " gap"
	case 1:
		last.Header.Set("Nats-Batch-Commit", "yes")
		name += " wrong commit"
	case 2:
		last.Header.Set("Nats-Expected-Last-Msg-Id", "1")
		name += " expects an id"
	case 3:
		last.Header.Del("Nats-Batch-Sequence")
		name += " no sequence"
	}
	if last.Header.Get("Nats-Batch-Commit") == "" {
		if r.IntN(3) == 0 {
			last = add("s.0")
			last.Header.Set("Nats-Batch-Commit", "eob")
			name += " eob"
		} else {
			last.Header.Set("Nats-Batch-Commit", "1")
		}
	}
	return name, func(ctx context.Context, c *client) string { return c.publishBatch(ctx, all) }
}

// publishBatch publishes the messages one after the other, and describes the answers.
func (c *client) publishBatch(ctx context.Context, all []*nats.Msg) (answers string) {
	for _, m := range all {
		reply, err := c.conn.RequestMsgWithContext(ctx, m)
		if err != nil {
			return answers + err.Error()
		}
		if len(reply.Data) == 0 {
			answers += "ok "
			continue
		}
		var a struct {
			Sequence int `json:"seq"`
			Count    int
			Value    string `json:"val"`
			Error    struct {
				Code int `json:"err_code"`
			}
		}
		if err := json.Unmarshal(reply.Data, &a); err != nil {
			return answers + err.Error()
		}
		answers += fmt.Sprintf("%+v ", a)
	}
	return answers
}

// part returns a message of an atomic batch.
func part(id string, sequence int, commit string) *nats.Msg {
	m := nats.NewMsg("s.0")
	m.Header.Set("Nats-Batch-Id", id)
	m.Header.Set("Nats-Batch-Sequence", strconv.Itoa(sequence))
	if commit != "" {
		m.Header.Set("Nats-Batch-Commit", commit)
	}
	return m
}

// Batches that are too large, too many or badly named are refused as by a NATS server.
func TestAtomicBatchesHaveLimits(t *testing.T) {
	t.Parallel()
	large := make([]*nats.Msg, 1001)
	for i := range large {
		large[i] = part("large", i+1, "")
	}
	full := append(slices.Clone(large[:1000]), part("large", 1001, "eob"))
	var many []*nats.Msg
	for i := range 51 {
		many = append(many, part(fmt.Sprint("many-", i), 1, ""))
	}
	id := strings.Repeat("i", 64)
	cases := map[string][]*nats.Msg{
		"large": append(large, part("large", 1002, "1")), "full": full, "many": many,
		"id": {part(id+"i", 1, "1"), part(id, 1, "1")}, "late": {part("late", 1001, ""), part("late", 1002, ""), part("late", 1001, "eob")},
		"marker alone": {part("a", 1, "eob")},
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for _, c := range servers {
		if _, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s.*"}, AllowAtomicPublish: true}); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		want, got := servers[0].publishBatch(ctx, cases[name]), servers[1].publishBatch(ctx, cases[name])
		if got != want {
			t.Errorf("%s: %s\nTroupe: %s", name, want, got)
		}
	}
}
