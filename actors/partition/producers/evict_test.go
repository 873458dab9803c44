package producers

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	protection = 5 * time.Minute
	limit      = 1024
)

func TestOrderOfEviction(t *testing.T) {
	const open, steady, old, newer, recent, uncommitted = 1, 2, 3, 4, 5, 6
	for _, c := range []struct {
		idle, total int
		want        []int64
	}{
		{2, math.MaxInt, []int64{open, steady, newer, recent, uncommitted}},
		{1, math.MaxInt, []int64{open, steady, recent, uncommitted}},
		{3, 3, []int64{open, recent, uncommitted}},
		{0, 0, []int64{open, uncommitted}},
	} {
		var p Producers
		p.Append(transactional(open, 0, 0, 1, 0), noon)
		p.Append(header(steady, 0, 0, 1, 1), noon)
		p.Append(header(steady, 0, 1, 1, 2), noon)
		p.Append(header(old, 0, 0, 1, 3), noon)
		p.Append(header(newer, 0, 0, 1, 4), noon)
		p.Append(header(recent, 0, 0, 1, 5), noon.Add(time.Second))
		p.Append(header(uncommitted, 0, 0, 1, 6), noon)
		p.Evict(usage.Allowance{Protection: protection, Idle: c.idle, Total: c.total}, noon.Add(protection), 6)
		if !slices.Equal(p.ids(), c.want) {
			t.Errorf("with %d idle of %d the producers are %v, want %v", c.idle, c.total, p.ids(), c.want)
		}
	}
}

// modelNode has a replica of every partition.
type modelNode struct {
	ledger   *usage.Producers
	replicas []Producers
	accounts []usage.Account
}

func newModelNode(partitions int) *modelNode {
	n := &modelNode{usage.NewProducers(usage.Limit{Bytes: limit * usage.ProducerBytes}, protection),
		make([]Producers, partitions), make([]usage.Account, partitions)}
	for i := range n.accounts {
		n.accounts[i].Partition.Index = int32(i)
	}
	return n
}

// count updates the ledger, and runs a round of evictions if one is due.
func (n *modelNode) count(partition int, now time.Time) {
	n.ledger.Set(&n.accounts[partition], n.replicas[partition].Len())
	if round := n.ledger.NextRound(now); round != nil {
		for _, id := range round.Partitions {
			n.replicas[id.Index].Evict(round.Allowance, now, math.MaxInt64)
			n.ledger.Set(&n.accounts[id.Index], n.replicas[id.Index].Len())
		}
	}
}

func (n *modelNode) restarted(t *testing.T, end int64, now time.Time) *modelNode {
	next := newModelNode(len(n.replicas))
	for i := range n.replicas {
		l := Loader{Ledger: next.ledger, Now: now}
		p, _, err := l.Decode(n.replicas[i].Snapshot(end))
		if err != nil {
			t.Fatal(err)
		}
		l.Trim(&p)
		l.Close()
		next.replicas[i] = p
		next.count(i, now)
	}
	return next
}

// modelWrite is a batch that was appended.
type modelWrite struct {
	partition int
	batch     record.Batch
	at        time.Time
}

// TestFloodCostsNoProducerItsProtection runs half an hour of a flood that moves between partitions,
// with failovers and restarts. Every replica must recognize every batch of the protection time.
func TestFloodCostsNoProducerItsProtection(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { runFlood(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

func runFlood(t *testing.T, random *rand.Rand) {
	partitions, batches := 1+random.IntN(40), 1+random.Int32N(remembered)
	nodes := []*modelNode{newModelNode(partitions), newModelNode(partitions), newModelNode(partitions)}
	shop, flood := usage.NewClient("shop", "u", "a"), usage.NewClient("job", "u", "a")
	now, end, shift, width, flooded := noon, int64(0), 0, 1, 0
	var recent []modelWrite
	write := func(from *usage.Client, partition int, b record.Batch) bool {
		leader := nodes[(partition+shift)%len(nodes)]
		newcomer := usage.Newcomer{Client: from, ID: b.ProducerID(), Continues: b.BaseSequence() > 0}
		if !leader.replicas[partition].Knows(newcomer.ID) && leader.ledger.Admit(newcomer, now).Refused {
			leader.count(partition, now)
			return false
		}
		for _, n := range nodes {
			n.replicas[partition].Append(b, now)
			n.count(partition, now)
		}
		end++
		recent = append(recent, modelWrite{partition, b, now})
		return true
	}
	write(shop, 0, transactional(1, 0, 0, 1, end))
	for step := range int64(18000) {
		now = now.Add(100 * time.Millisecond)
		partition := (shift + random.IntN(width)) % partitions
		for i := int32(0); i < batches && write(flood, partition, header(1000+step, 0, i, 1, end)); i++ {
			flooded++
		}
		if step%600 != 0 {
			continue
		}
		minute := step / 600
		if !write(shop, 0, header(2, 0, int32(minute), 1, end)) || !write(shop, 0, header(3+minute, 0, 0, 1, end)) {
			t.Fatalf("minute %d: a producer of another client is refused", minute)
		}
		switch i := random.IntN(len(nodes)); random.IntN(4) {
		case 0:
			shift, width = random.IntN(100), 1+random.IntN(partitions)
		case 1:
			nodes[i] = nodes[i].restarted(t, end, now)
		}
		recent = slices.DeleteFunc(recent, func(w modelWrite) bool { return now.Sub(w.at) >= protection })
		for _, n := range nodes {
			n.check(t, recent, now)
		}
	}
	if n := flooded / int(batches); n < 2*limit {
		t.Errorf("only %d producers of the flood were admitted", n)
	}
}

func (n *modelNode) check(t *testing.T, recent []modelWrite, now time.Time) {
	if count := n.ledger.Stats(now).Count; count > limit || !n.replicas[0].InAnyTransaction(1) {
		t.Fatalf("%d producers, or the open transaction is lost", count)
	}
	for _, w := range recent {
		if v := n.replicas[w.partition].Check(w.batch, false); !v.Duplicate || v.Base != w.batch.BaseOffset() {
			t.Fatalf("the retry of producer %d after %v gets %+v", w.batch.ProducerID(), now.Sub(w.at), v)
		}
	}
}

// TestLogOfAFloodLoadsWithinTheLimit reads a log that a release without the limit has written.
func TestLogOfAFloodLoadsWithinTheLimit(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	var p Producers
	l, before := Loader{Ledger: usage.New(setting.Layers{}, 64<<20).Producers, Now: noon}, heap()
	p.Append(transactional(0, 0, 0, 1, 0), noon)
	p.Append(header(1, 0, 0, 1, 1), noon)
	p.Append(header(1, 0, 1, 1, 2), noon)
	for id := int64(3); id <= 368_000; id++ {
		p.Append(header(id, 0, 0, 1, id), noon)
		l.Grown(&p)
		if p.Len() > 65536+4096 {
			t.Fatalf("%d producers are in memory", p.Len())
		}
	}
	l.Trim(&p)
	if used := heap() - before; used > 16<<20 {
		t.Errorf("%d producers take %d bytes", p.Len(), used)
	}
	if !p.InAnyTransaction(0) || !p.Knows(1) || !p.Knows(368_000-45_000) {
		t.Error("the open transaction, the steady producer or a recent one is lost")
	}
}

func TestAFloodOfRefusalsKeepsTheNewest(t *testing.T) {
	var r Refused
	for id := range int64(3 * refusalsMax) {
		r.Note(header(id, 0, 0, 1, 0), message.NotEnoughReplicas, "", noon)
		if r.CheckFollowing(header(max(id-100, 0), 0, 1, 1, 0), noon).Code == message.OK {
			t.Fatalf("after %d refusals a batch overtakes a refused one", id)
		}
	}
	r.Expire(noon.Add(time.Minute))
	if r.byID != nil {
		t.Errorf("%d refusals have not expired", len(r.byID))
	}
}

// TestOverfullNodeKeepsTheNewestProducers copies logs with far more producers than the node has
// room for. Only a retry that is two thirds of a replica's share behind can be stored twice.
func TestOverfullNodeKeepsTheNewestProducers(t *testing.T) {
	const history = 4 * limit
	for _, partitions := range []int{1, 3, 20} {
		n, kept := newModelNode(partitions), int64(2*limit/3/partitions)
		isRecognized := func(partition int, id int64) bool {
			return n.replicas[partition].Check(header(id, 0, 0, 1, id), false).Duplicate
		}
		for partition := range partitions {
			for id := range int64(history) {
				n.replicas[partition].Append(header(id, 0, 0, 1, id), noon)
				n.count(partition, noon)
				if !isRecognized(partition, max(id-kept, 0)) {
					t.Fatalf("%d partitions: producer %d is evicted after %d others", partitions, id-kept, kept)
				}
			}
		}
		n = n.restarted(t, history, noon)
		for partition := range partitions {
			if !isRecognized(partition, history-1-kept) || isRecognized(partition, 0) {
				t.Errorf("partition %d of %d has kept the wrong producers", partition, partitions)
			}
		}
	}
}
