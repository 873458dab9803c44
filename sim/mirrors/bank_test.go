package mirrors

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/sim/bubble"
)

// The bank has a producer of orders, and a worker for each of their partitions. One transaction of
// a worker has both entries of each order in the ledger, its position, and the group's offset.
const (
	orders    = "orders"
	ledger    = "ledger"
	positions = "positions"
	group     = "bank"

	accounts   = 7
	txnTimeout = 3 * time.Second
)

var (
	topics     = []string{orders, ledger, positions}
	partitions = map[string]int32{orders: 2, ledger: 3, positions: 1, jobs: 1, events: 1}
)

// order moves an amount between two accounts. Its id is unique within a run.
type order struct{ id, from, to, amount int }

func (o order) String() string { return fmt.Sprint(o.id, o.from, o.to, o.amount) }

func parseOrder(text string) (o order) {
	_, _ = fmt.Sscan(text, &o.id, &o.from, &o.to, &o.amount) // the checks notice a wrong one
	return o
}

// entry is the debit or the credit of an order.
type entry struct{ order, account, amount int }

func (o order) entries() []entry { return []entry{{o.id, o.from, -o.amount}, {o.id, o.to, o.amount}} }

func parseEntry(text string) (txn int, e entry) {
	_, _ = fmt.Sscan(text, &txn, &e.order, &e.account, &e.amount) // the checks notice a wrong one
	return txn, e
}

// programs run in one region until they are killed.
type programs struct {
	*run
	region *region
	host   *bubble.Host
	life   context.Context
	end    func()
	all    sync.WaitGroup

	// mu guards the fields below.
	mu sync.Mutex
	// records are those that the programs know to be committed.
	records []logRecord
	// expiring are the acknowledged records of the clerk.
	expiring []*kgo.Record
	// commits counts the transactions of each worker.
	commits map[int32]int
}

func (r *run) newPrograms(g *region) *programs {
	p := &programs{run: r, region: g, host: r.bubble.NewHost("programs", nil), commits: map[int32]int{}}
	p.life, p.end = context.WithCancel(r.ctx)
	return p
}

// keepRunning starts a program again after each error, with a new client.
func (p *programs) keepRunning(program func(*kgo.Client) error, options func() []kgo.Opt) {
	p.all.Go(func() {
		for ok := true; ok; ok = delay.For(p.life, 100*time.Millisecond) {
			client := p.region.connect(p.host, options()...)
			stop := context.AfterFunc(p.life, client.Close)
			err := program(client)
			if stop() {
				p.note("a program in %s starts again: %v", p.region.name, err)
				client.Close()
			}
		}
	})
}

// kill ends the programs in the middle of their work.
func (p *programs) kill() {
	p.host.Kill()
	p.end()
	p.all.Wait()
}

func (p *programs) keep(records ...*kgo.Record) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, one := range records {
		p.records = append(p.records, logRecordOf(one))
	}
}

// startBank starts the bank. No sequence of its producers may be refused unless the region has
// lost records.
func (r *run) startBank(g *region, name string, hasLost bool) *programs {
	r.note("the bank starts in %s", g.name)
	p := r.newPrograms(g)
	options := func(more ...kgo.Opt) []kgo.Opt {
		return append(more, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
			kgo.ProducerOnDataLossDetected(func(topic string, partition int32) {
				if !hasLost {
					r.fail(producerGoesOn, "%s/%d in %s has refused the sequence of a producer", topic, partition, g.name)
				}
			}))
	}
	random := r.stream("orders " + name)
	p.keepRunning(func(client *kgo.Client) error { return p.produceOrders(client, random) }, func() []kgo.Opt { return options() })
	chores, purges := r.stream("clerk "+name), !r.Keeps || !r.hasFailedOver
	p.keepRunning(func(client *kgo.Client) error { return p.runClerk(client, chores, purges) },
		func() []kgo.Opt { return options() })
	for i := range partitions[orders] {
		w := worker{programs: p, partition: i, random: r.stream(fmt.Sprint("worker ", i, name))}
		p.keepRunning(w.work, func() []kgo.Opt {
			return options(kgo.TransactionalID(transactionalID(i)), kgo.TransactionTimeout(txnTimeout), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
				kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{}), kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchMaxWait(time.Second))
		})
	}
	return p
}

func transactionalID(worker int32) string { return fmt.Sprint("worker-", worker) }

func (p *programs) produceOrders(client *kgo.Client, random *rand.Rand) error {
	for delay.For(p.life, upTo(random, 300*time.Millisecond)) {
		var records []*kgo.Record
		for range 1 + random.IntN(2) {
			o := order{id: p.history.nextID(), from: random.IntN(accounts), amount: 1 + random.IntN(1000)}
			o.to = (o.from + 1 + random.IntN(accounts-1)) % accounts
			records = append(records, &kgo.Record{Topic: orders, Partition: random.Int32N(partitions[orders]), Value: []byte(o.String())})
		}
		if err := client.ProduceSync(p.life, records...).FirstErr(); err != nil {
			return err
		}
		p.keep(records...)
	}
	return nil
}

// worker books the orders of one partition.
type worker struct {
	*programs
	partition int32
	random    *rand.Rand
}

func (w worker) work(client *kgo.Client) error {
	if _, _, err := client.ProducerID(w.life); err != nil { // it ends the last transaction
		return err
	}
	offsets, err := committedOffsets(w.life, client, w.partition)
	if err != nil {
		return err
	}
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{orders: {w.partition: kgo.NewOffset().At(offsets[w.partition])}})
	for {
		fetches := client.PollRecords(w.life, 4)
		if err := fetches.Err(); err != nil {
			return err
		}
		for committed := fetches.Empty(); !committed; {
			committed = w.random.IntN(8) > 0
			if err := w.book(client, fetches.Records(), committed); err != nil {
				return err
			}
		}
	}
}

// book makes one transaction. It pauses at times, so that cuts meet every state of it.
func (w worker) book(client *kgo.Client, some []*kgo.Record, commit bool) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	id, next := w.history.nextID(), some[len(some)-1].Offset+1
	var records []*kgo.Record
	for _, one := range some {
		for _, e := range parseOrder(string(one.Value)).entries() {
			records = append(records, &kgo.Record{Topic: ledger, Partition: int32(e.account) % partitions[ledger],
				Value: []byte(fmt.Sprint(id, e.order, e.account, e.amount))})
		}
	}
	w.history.begin(id, len(records), commit)
	records = append(records, &kgo.Record{Topic: positions, Key: []byte(strconv.Itoa(int(w.partition))), Value: []byte(fmt.Sprint(next, id))})
	split := 1 + w.random.IntN(len(records)-1)
	for _, step := range []func() error{
		func() error { return client.ProduceSync(w.life, records[:split]...).FirstErr() },
		func() error { return client.ProduceSync(w.life, records[split:]...).FirstErr() },
		func() error { return w.commitOffset(client, next) },
	} {
		if err := step(); err != nil {
			return err
		}
		delay.For(w.life, upTo(w.random, pick(w.random, 0, 20*time.Millisecond, 300*time.Millisecond)))
	}
	if err := client.EndTransaction(w.life, kgo.TransactionEndTry(commit)); err != nil || !commit {
		return err
	}
	w.keep(records...)
	w.programs.mu.Lock()
	defer w.programs.mu.Unlock()
	w.commits[w.partition]++
	return nil
}

func (w worker) commitOffset(client *kgo.Client, next int64) error {
	producer, epoch, err := client.ProducerID(w.life)
	if err != nil {
		return err
	}
	id := transactionalID(w.partition)
	add := kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Group: group}
	added, err := add.RequestWith(w.life, client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(added.ErrorCode); err != nil {
		return err
	}
	q := kmsg.TxnOffsetCommitRequest{TransactionalID: id, Group: group, ProducerID: producer, ProducerEpoch: epoch, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: orders, TopicID: w.history.ordersID,
			Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: w.partition, Offset: next, LeaderEpoch: -1}}}}}
	r, err := q.RequestWith(w.life, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
}

// committedOffsets returns the group's stable offsets of some partitions; 0 where it has none.
func committedOffsets(ctx context.Context, client *kgo.Client, of ...int32) (map[int32]int64, error) {
	all, err := offsets.Committed(kadm.RequireStable(ctx), kadm.NewClient(client), group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, err
	}
	offsets := map[int32]int64{}
	for _, partition := range of {
		o := all[orders][partition]
		if o.Err != nil {
			return nil, o.Err
		}
		offsets[partition] = max(o.At, 0)
	}
	return offsets, nil
}

// awaitCommits returns when each worker has committed a transaction.
func (p *programs) awaitCommits() {
	p.insist("a commit of each worker in "+p.region.name, func(context.Context) error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if len(p.commits) < int(partitions[orders]) {
			return fmt.Errorf("their commits are %v", p.commits)
		}
		return nil
	})
}

// abortOpen ends the transactions of workers that were killed.
func (r *run) abortOpen(g *region) {
	for i := range partitions[orders] {
		r.insist("the end of a transaction in "+g.name, func(ctx context.Context) error {
			q := kmsg.NewPtrInitProducerIDRequest()
			q.TransactionalID = new(transactionalID(i))
			q.TransactionTimeoutMillis = int32(txnTimeout.Milliseconds())
			response, err := q.RequestWith(ctx, g.operator)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(response.ErrorCode)
		})
	}
}

// startReader reads all topics of a copy with read_committed, through its promotion.
//
// It ignores kgo.ErrDataLoss, which franz-go also reports after a marker that begins a leader
// epoch.
func (r *run) startReader(g *region) *programs {
	p := r.newPrograms(g)
	p.keepRunning(func(client *kgo.Client) error {
		for p.life.Err() == nil {
			p.keep(client.PollFetches(p.life).Records()...)
		}
		return nil
	}, func() []kgo.Opt {
		return []kgo.Opt{kgo.ConsumeTopics(topics...), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(time.Second)}
	})
	return p
}
