//go:build integration

package mirror

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

// writeAsFirstProducers has new producers each write one batch with the sequence 0, and a
// transaction. It returns their ids.
func (r *region) writeAsFirstProducers(label string) (ids []int64) {
	r.t.Helper()
	for i := range 3 {
		client := r.client()
		id, _, err := client.ProducerID(r.bounded())
		r.must(err)
		r.must(r.send(client, numbered("orders", 0, fmt.Sprint(label, i), 1)))
		ids = append(ids, id)
	}
	r.begin("shop", numbered("orders", 0, label, 1)...)(kgo.TryCommit)
	return ids
}

func TestM1ProducersWithTheIDsOfTheSourceLoseNothing(t *testing.T) {
	east, west := newPair(t)
	north := newRegion(t, 1)
	east.create("orders", 1)
	west.mirror(east)
	north.mirror(west)
	used := east.writeAsFirstProducers("east")
	east.begin("open", numbered("orders", 0, "open", 1)...)
	source := east
	for i, next := range []*region{west, north} {
		for _, r := range []*region{west, north}[i:] {
			r.eventually(func() error { return unless(len(r.read("orders")) == 4*(i+1), "the copy is behind") })
		}
		source.kill()
		next.failover()
		ids := next.writeAsFirstProducers(fmt.Sprint("after", i))
		if !slices.ContainsFunc(ids, func(id int64) bool { return slices.Contains(used, id) }) {
			t.Fatalf("the producers %v have none of the source's ids %v, so the test shows nothing", ids, used)
		}
		next.eventually(func() error {
			got := next.read("orders")
			return unless(len(got) == 4*(i+2), "the topic has %q, want %d records", lines(got), 4*(i+2))
		})
		source = next
	}
}

// transfersOfEach is how many transfers each of the two banks has to book.
const transfersOfEach = 3000

var ledgers = []string{"debits", "credits"}

// book runs an exactly-once application until ctx ends. Each transfer gets a record in each ledger,
// in transactions of up to so many transfers. Some transactions are aborted.
func (r *region) book(ctx context.Context, bank int32, atOnce int) {
	name := fmt.Sprint("bank-", bank)
	session, err := kgo.NewGroupTransactSession(kgo.WithContext(ctx), kgo.SeedBrokers(r.Addrs()...), kgo.TransactionalID(name), kgo.ConsumerGroup(name),
		kgo.ConsumeTopics(fmt.Sprint("transfers-", bank)), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.FetchMaxWait(200*time.Millisecond), kgo.DisableClientMetrics(),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(time.Second))
	if err != nil {
		r.t.Error(err)
		return
	}
	defer session.Close()
	for n := 1; ctx.Err() == nil; n++ {
		transfers := session.PollRecords(ctx, atOnce).Records()
		if len(transfers) == 0 || session.Begin() != nil {
			continue
		}
		var failed atomic.Bool
		for _, ledger := range ledgers {
			for _, transfer := range transfers {
				session.Produce(ctx, &kgo.Record{Topic: ledger, Partition: rand.Int32N(3), Value: transfer.Value}, func(_ *kgo.Record, err error) {
					failed.CompareAndSwap(false, err != nil)
				})
			}
			if session.Client().Flush(ctx) != nil {
				return
			}
			time.Sleep(10 * time.Millisecond) // so most cuts meet an open transaction
		}
		// The ledgers show the outcome.
		_, _ = session.End(ctx, kgo.TransactionEndTry(!failed.Load() && n%7 != 0))
	}
}

// startBanks runs the application for both topics of transfers.
func (r *region) startBanks(atOnce int) (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var banks sync.WaitGroup
	for i := range int32(2) {
		banks.Go(func() { r.book(ctx, i, atOnce) })
	}
	r.t.Cleanup(banks.Wait)
	return func() {
		cancel()
		banks.Wait()
	}
}

// booked returns the transfers below the offsets of their groups.
func (r *region) booked() (all []string) {
	r.t.Helper()
	for i := range 2 {
		for n := range r.offset(fmt.Sprint("bank-", i), fmt.Sprint("transfers-", i), 0) {
			all = append(all, fmt.Sprintf("of%d-%d", i, n))
		}
	}
	return all
}

func (r *region) awaitBooked(count int) {
	r.t.Helper()
	r.eventually(func() error {
		got := len(r.booked())
		return unless(got >= count, "%d of %d transfers are booked", got, count)
	})
}

// awaitBalance waits until each ledger has each booked transfer once, and no other. Nothing may
// write meanwhile, so only markers are waited for.
func (r *region) awaitBalance() {
	r.t.Helper()
	for _, ledger := range ledgers {
		r.eventually(func() error {
			var got []string
			for _, entry := range r.read(ledger) {
				got = append(got, string(entry.Value))
			}
			difference := broker.Difference(got, r.booked())
			return unless(difference == "", "%s %s", ledger, difference)
		})
	}
}

// TestM7FailoverTearsNoTransaction kills the source under load, and in every second round the
// leader of the standby's quorum with it. The application then goes on, and fails back.
func TestM7FailoverTearsNoTransaction(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	for round := range long.Sample(t, 6, 2) {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			t.Parallel()
			east, west := newRegion(t, 1), newRegion(t, 3)
			for i, ledger := range ledgers {
				east.create(ledger, 3)
				east.create(fmt.Sprint("transfers-", i), 1)
				east.write(fmt.Sprint("transfers-", i), 0, fmt.Sprint("of", i), transfersOfEach)
			}
			west.mirror(east)
			stop := east.startBanks(2)
			west.awaitBooked(50 + rand.IntN(100))
			leader := west.quorumLeader()
			time.Sleep(rand.N(500 * time.Millisecond))
			east.kill()
			if round%2 == 1 {
				west.Node(leader).Kill()
			}
			stop()
			if p := west.failover(); !p.Loss.WholeTransactions || p.Loss.CompleteAt.IsZero() {
				t.Errorf("the loss is %+v", p.Loss)
			}
			west.StartAll()
			west.awaitBalance()

			stop = west.startBanks(1000)
			west.awaitBooked(2 * transfersOfEach)
			stop()
			west.awaitBalance()

			east.StartAll()
			east.failback(west)
			east.awaitBooked(2 * transfersOfEach)
			east.awaitCopy(west, ledgers...)
			east.promote()
			east.awaitBalance()
		})
	}
}

func (r *region) failback(source *region, flags ...string) (plan protocol.MirrorPlan) {
	r.t.Helper()
	r.decode(&plan, append([]string{"mirror", "failback", "m", "--from", source.bootstrap, "--yes"}, flags...)...)
	return plan
}

// TestFailoverSetsAsideWhatFollowsTheLastCut has a partition without a leader prevent further cuts.
func TestFailoverSetsAsideWhatFollowsTheLastCut(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	east, west := newRegion(t, 3), newRegion(t, 1)
	east.fill("orders", 10, "min.insync.replicas=1")
	east.create("alone", 1, "min.insync.replicas=1")
	east.troupe("partition", "move", "alone/0", "--to", "3", "--wait")
	west.mirror(east)
	west.awaitCopy(east, "orders")
	before := west.read("orders")

	east.Node(3).Kill()
	east.awaitInSync("orders", 2)
	east.write("orders", 0, "beyond", 7)
	west.eventually(func() error {
		loss := west.preview().Loss
		return unless(loss.SetAside == 7 && loss.Records == 7, "the loss would be %+v", loss)
	})
	west.awaitRecords("orders", before)
	if loss := west.failover().Loss; loss.SetAside != 7 {
		t.Errorf("the loss is %+v, want 7 records set aside", loss)
	}
	west.write("orders", 0, "west", 1)
	if loss := west.failover().Loss; loss.SetAside != 7 || loss.Records != 7 {
		t.Errorf("the repeated report has the loss %+v", loss)
	}
	west.awaitBounds("orders", 0, 11)
	west.wantSetAside(1, west, numbered("orders", 0, "beyond", 7))
}
