//go:build integration

package sdk_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
)

type rows = map[string]string

// openTable returns a table that is closed at the end of the test. Its context ends at once.
func openTable[V any](t *testing.T, topic *sdk.Topic[V]) *sdk.Table[V] {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	table, err := topic.Table(ctx)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

func syncWithin[V any](table *sdk.Table[V], limit time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return table.Sync(ctx)
}

// wantRows checks the rows after a Sync.
func wantRows[V comparable](t *testing.T, table *sdk.Table[V], want map[string]V) {
	t.Helper()
	if err := syncWithin(table, time.Minute); err != nil {
		t.Fatal(err)
	}
	if got := maps.Collect(table.All()); !maps.Equal(got, want) || table.Len() != len(want) {
		t.Fatalf("the table is %v with the length %d, want %v", got, table.Len(), want)
	}
}

// writeTo writes a record to a partition of "prices". An empty value is a tombstone.
func writeTo(t *testing.T, c *chaos.Cluster, partition int32, key, value string) {
	t.Helper()
	r := &kgo.Record{Topic: "prices", Partition: partition, Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	producer := c.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer producer.Close()
	if err := producer.ProduceSync(context.Background(), r).FirstErr(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Millisecond)
}

func deletePrices(t *testing.T, c *chaos.Cluster) {
	t.Helper()
	if _, err := kadm.NewClient(c.NewClient()).DeleteTopic(context.Background(), "prices"); err != nil {
		t.Fatal(err)
	}
}

func growPrices(t *testing.T, c *chaos.Cluster, partitions int) {
	t.Helper()
	admin, allowed := kadm.NewClient(c.NewClient()), []kadm.AlterConfig{{Name: "partitions.fixed", Value: new("false")}}
	if _, err := admin.AlterTopicConfigs(context.Background(), allowed, "prices"); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.UpdatePartitions(context.Background(), partitions, "prices"); err != nil {
		t.Fatal(err)
	}
}

// trimPrices deletes the records of partition 0 below an offset.
func trimPrices(t *testing.T, c *chaos.Cluster, offset int64) {
	t.Helper()
	var below kadm.Offsets
	below.AddOffset("prices", 0, offset, -1)
	deleted, err := kadm.NewClient(c.NewClient()).DeleteRecords(context.Background(), below)
	if err := errors.Join(err, deleted.Error()); err != nil {
		t.Fatal(err)
	}
}

// cable is the network of one client, which a test can unplug.
type cable struct {
	cluster   *chaos.Cluster
	unplugged atomic.Bool
	dials     atomic.Int64
	open      sync.Map // of *cableConn
}

type cableConn struct {
	net.Conn
	cable *cable
}

func (c *cableConn) Close() error {
	c.cable.open.Delete(c)
	return c.Conn.Close()
}

func (c *cable) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c.dials.Add(1)
	if c.unplugged.Load() {
		return nil, errors.New("the cable is unplugged")
	}
	conn, err := c.cluster.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	own := &cableConn{conn, c}
	c.open.Store(own, nil)
	return own, nil
}

func (c *cable) unplug() {
	c.unplugged.Store(true)
	for conn := range c.open.Range {
		conn.(*cableConn).Close()
	}
}

func (c *cable) plug() { c.unplugged.Store(false) }

func (c *cable) connections() (n int) {
	for range c.open.Range {
		n++
	}
	return n
}

// lineCounter is a logger that counts warnings.
type lineCounter struct{ atomic.Int64 }

func (*lineCounter) Level() kgo.LogLevel                { return kgo.LogLevelWarn }
func (l *lineCounter) Log(kgo.LogLevel, string, ...any) { l.Add(1) }

func TestTableOutlastsAnOutageQuietly(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 3)
		writeTo(t, c, 0, "tea", "1")
		network, lines := &cable{cluster: c}, &lineCounter{}
		// The producer would dial and warn too, once it wants new metadata.
		prices := texts(connect(t, c, kgo.Dialer(network.dial), kgo.WithLogger(lines), kgo.MetadataMaxAge(time.Hour)), "prices")
		table := openTable(t, prices)
		c.Kill(1)
		time.Sleep(10 * time.Minute)
		if dials := network.dials.Load(); table.Err() == nil || dials > 1000 || lines.Load() == 0 || lines.Load() > 20 {
			t.Errorf("Err is %v after %d dials and %d lines in the log", table.Err(), dials, lines.Load())
		}
		if err := syncWithin(table, 5*time.Second); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Sync returns %v", err)
		}
		second := background(t, func(ctx context.Context) error {
			table, err := prices.Table(ctx)
			if err == nil {
				table.Close()
			}
			return err
		})
		time.Sleep(time.Minute)
		c.Heal()
		writeTo(t, c, 1, "milk", "2")
		wantRows(t, table, rows{"tea": "1", "milk": "2"})
		if err := errors.Join(second.result(10*time.Second), table.Err()); err != nil {
			t.Error(err)
		}
	})
}

func TestSyncOutlastsFailovers(t *testing.T) {
	chaos.Run(t, chaos.Plan{Nodes: 3}, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 3)
		table := openTable(t, texts(connect(t, c), "prices"))
		for i, fault := range []func(int){c.Kill, c.Pause, c.PowerCut} {
			writeTo(t, c, 0, "tea", strconv.Itoa(i))
			fault(c.Leader("prices", 0))
			wantRows(t, table, rows{"tea": strconv.Itoa(i)})
			c.Heal()
		}
	})
}

func TestTableFollowsATopicThatComesAndGoes(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		table := openTable(t, texts(connect(t, c), "prices"))
		wantRows(t, table, rows{})
		c.CreateTopic("prices", 2)
		writeTo(t, c, 1, "tea", "1")
		eventually(t, 3*time.Second, "the table fills", func() bool { return table.Len() == 1 })
		deletePrices(t, c)
		c.CreateTopic("prices", 1)
		writeTo(t, c, 0, "milk", "2")
		wantRows(t, table, rows{"milk": "2"})
		deletePrices(t, c)
		eventually(t, 3*time.Second, "the table is empty", func() bool { return table.Len() == 0 })
	})
}

func TestTableIsNeverHalfBuilt(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 4)
		c.Write("prices", records(10, 10)...)
		network := &cable{cluster: c}
		slow := sdk.String()
		slow.Decode = func(b []byte) (string, error) {
			time.Sleep(10 * time.Millisecond)
			return string(b), nil
		}
		table := openTable(t, sdk.NewTopic(connect(t, c, kgo.Dialer(network.dial)), "prices", slow))
		network.unplug()
		deletePrices(t, c)
		c.CreateTopic("prices", 4)
		c.Write("prices", records(200, 200)...)
		network.plug()
		eventually(t, time.Minute, "the rows are replaced", func() bool { return table.Len() != 10 })
		if table.Len() != 200 {
			t.Errorf("the table has %d of 200 rows", table.Len())
		}
	})
}

func TestKeysMoveToNewPartitions(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 2)
		prices := texts(connect(t, c), "prices")
		writeTo(t, c, 0, "tea", "old")
		writeTo(t, c, 1, "milk", "old")
		writeTo(t, c, 0, "rice", "old")
		writeTo(t, c, 1, "salt", "old")
		table := openTable(t, prices)
		growPrices(t, c, 3)
		writeTo(t, c, 2, "tea", "new")
		writeTo(t, c, 0, "milk", "new")
		writeTo(t, c, 2, "rice", "")
		writeTo(t, c, 0, "salt", "")
		eventually(t, 7*time.Second, "the new partition is read without Sync", func() bool { return table.Len() == 2 })
		wantRows(t, table, rows{"tea": "new", "milk": "new"})
		wantRows(t, openTable(t, prices), rows{"tea": "new", "milk": "new"})
	})
}

func TestTableNoticesDeletedRecords(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 1)
		writeTo(t, c, 0, "tea", "1")
		network := &cable{cluster: c}
		table := openTable(t, texts(connect(t, c, kgo.Dialer(network.dial)), "prices"))
		network.unplug()
		writeTo(t, c, 0, "tea", "")
		writeTo(t, c, 0, "milk", "2")
		trimPrices(t, c, 2)
		network.plug()
		wantRows(t, table, rows{"milk": "2"})
	})
}

// compactAway writes to "prices" until compaction has removed all records of a key.
func compactAway(t *testing.T, c *chaos.Cluster, key string) {
	t.Helper()
	eventually(t, 30*time.Minute, "the tombstone is removed", func() bool {
		writeTo(t, c, 0, "filler", "1")
		time.Sleep(20 * time.Second)
		for _, r := range c.ReadAll("prices") {
			if string(r.Key) == key {
				return false
			}
		}
		return true
	})
}

var eagerCompaction = []string{"cleanup.policy=compact", "delete.retention.ms=5000", "segment.ms=1000", "min.cleanable.dirty.ratio=0.01"}

func TestTableNoticesARemovedTombstone(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 1, eagerCompaction...)
		writeTo(t, c, 0, "milk", "2")
		writeTo(t, c, 0, "tea", "1")
		network := &cable{cluster: c}
		table := openTable(t, texts(connect(t, c, kgo.Dialer(network.dial)), "prices"))
		network.unplug()
		writeTo(t, c, 0, "tea", "")
		compactAway(t, c, "tea")
		network.plug()
		wantRows(t, table, rows{"milk": "2", "filler": "1"})
	})
}

func TestInterruptedLoadNoticesARemovedTombstone(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 1, eagerCompaction...)
		for _, key := range []string{"tea", "milk", "rice", "salt"} {
			writeTo(t, c, 0, key, "1")
		}
		resume, stalling := make(chan struct{}), sdk.String()
		stalling.Decode = func(b []byte) (string, error) {
			<-resume
			return string(b), nil
		}
		var table *sdk.Table[string]
		prices := sdk.NewTopic(connect(t, c, kgo.FetchMaxPartitionBytes(1)), "prices", stalling)
		load := background(t, func(ctx context.Context) (err error) {
			table, err = prices.Table(ctx)
			return err
		})
		time.Sleep(time.Second)
		writeTo(t, c, 0, "tea", "")
		writeTo(t, c, 0, "rice", "")
		compactAway(t, c, "tea")
		compactAway(t, c, "rice")
		close(resume)
		if err := load.result(time.Minute); err != nil {
			t.Fatal(err)
		}
		defer table.Close()
		wantRows(t, table, rows{"milk": "1", "salt": "1", "filler": "1"})
	})
}

// loseTail writes "kept" and "lost" to a new topic "prices", and calls seen. Then an unclean
// election removes "lost", and "after" is written at its offset.
func loseTail(t *testing.T, c *chaos.Cluster, seen func()) {
	t.Helper()
	settings := map[string]*string{"unclean.leader.election.enable": new("true"), "min.insync.replicas": new("1")}
	admin := kadm.NewClient(c.NewClient())
	if _, err := admin.CreateTopic(context.Background(), 1, 2, settings, "prices"); err != nil {
		t.Fatal(err)
	}
	writeTo(t, c, 0, "kept", "1")
	topics, err := admin.ListTopics(context.Background(), "prices")
	if err != nil {
		t.Fatal(err)
	}
	replicas := topics["prices"].Partitions[0].Replicas
	c.Kill(int(replicas[1]))
	time.Sleep(time.Minute)
	writeTo(t, c, 0, "lost", "2")
	seen()
	c.Kill(int(replicas[0]))
	c.Start(int(replicas[1]))
	time.Sleep(time.Minute)
	writeTo(t, c, 0, "after", "3")
}

func TestTableNoticesATruncatedLog(t *testing.T) {
	chaos.Run(t, chaos.Plan{Nodes: 3}, func(t *testing.T, c *chaos.Cluster) {
		network := &cable{cluster: c}
		table := openTable(t, texts(connect(t, c, kgo.Dialer(network.dial)), "prices"))
		loseTail(t, c, func() {
			wantRows(t, table, rows{"kept": "1", "lost": "2"})
			network.unplug()
		})
		network.plug()
		wantRows(t, table, rows{"kept": "1", "after": "3"})
	})
}

func TestTableHasOnlyCommittedRecordsWhateverTheOptions(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 1)
		writeTo(t, c, 0, "tea", "1")
		client := connect(t, c, kgo.FetchIsolationLevel(kgo.ReadUncommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()),
			kgo.FetchMinBytes(1<<20), kgo.FetchMaxWait(time.Hour), kgo.Rack("east"))
		table := openTable(t, texts(client, "prices"))
		producer, ctx := c.NewClient(kgo.TransactionalID("shop"), kgo.DefaultProduceTopic("prices")), context.Background()
		for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
			err := errors.Join(producer.BeginTransaction(), producer.ProduceSync(ctx, kgo.KeyStringRecord(fmt.Sprint(end), "2")).FirstErr())
			if err := syncWithin(table, 5*time.Second); err == nil || table.Len() != 1 {
				t.Errorf("in a transaction, Sync returns %v with %d rows", err, table.Len())
			}
			if err := errors.Join(err, producer.EndTransaction(ctx, end)); err != nil {
				t.Fatal(err)
			}
		}
		wantRows(t, table, rows{"tea": "1", "true": "2"})
	})
}

func TestTableAfterClose(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.Write("prices", records(1, 1)...)
		network := &cable{cluster: c}
		client := connect(t, c, kgo.Dialer(network.dial))
		closed, orphan := openTable(t, texts(client, "prices")), openTable(t, texts(client, "prices"))
		c.Kill(1)
		waiting := background(t, closed.Sync)
		time.Sleep(time.Second)
		closed.Close()
		closed.Close()
		if err := waiting.result(time.Second); err == nil || errors.Is(err, errStillRuns) || closed.Err() == nil || closed.Len() != 1 {
			t.Errorf("Sync returns %v, Err %v and Len %d", err, closed.Err(), closed.Len())
		}
		c.Heal()
		wantRows(t, orphan, rows{"key 0": "0"})
		client.Close()
		time.Sleep(time.Second)
		_, err := texts(client, "prices").Table(context.Background())
		for _, err := range []error{err, orphan.Err(), orphan.Sync(context.Background())} {
			if !errors.Is(err, kgo.ErrClientClosed) {
				t.Errorf("with a closed client the error is %v", err)
			}
		}
		if open := network.connections(); open > 0 {
			t.Errorf("%d connections are open", open)
		}
	})
}

func TestTableReportsAMissingRightUntilItIsGranted(t *testing.T) {
	settings := map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true",
	}
	chaos.Run(t, chaos.Plan{Nodes: 1, Settings: settings}, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 1)
		prices := texts(connect(t, c), "prices")
		table := openTable(t, prices)
		admin := kadm.NewClient(c.NewClient())
		writeOnly := kadm.NewACLs().Topics("prices").ResourcePatternType(kadm.ACLPatternLiteral).
			Allow("User:*").AllowHosts("*").Operations(kadm.OpWrite)
		if _, err := admin.CreateACLs(context.Background(), writeOnly); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		writeTo(t, c, 0, "tea", "1")
		_, opening := prices.Table(context.Background())
		_, reading := readAll(prices, sdk.ReadOptions{})
		for _, err := range []error{opening, reading, table.Err(), syncWithin(table, time.Second)} {
			if !errors.Is(err, kerr.TopicAuthorizationFailed) {
				t.Errorf("the error is %v", err)
			}
		}
		if _, err := admin.DeleteACLs(context.Background(), writeOnly); err != nil {
			t.Fatal(err)
		}
		wantRows(t, table, rows{"tea": "1"})
		if err := table.Err(); err != nil {
			t.Error(err)
		}
	})
}

func TestChangesAreJoinedForASlowLoop(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 1)
		writeTo(t, c, 0, "tea", "1")
		table := openTable(t, sdk.NewTopic(connect(t, c), "prices", sdk.JSON[int]()))
		type change = sdk.Change[int]
		next, stop := iter.Pull2(table.Changes(context.Background()))
		defer stop()
		expect := func(want change, wantErr error) {
			t.Helper()
			if got, err, _ := next(); got != want || !errors.Is(err, wantErr) {
				t.Fatalf("the change is %+v, %v, want %+v, %v", got, err, want, wantErr)
			}
		}
		expect(change{Key: "tea", New: 1, Created: true}, nil)
		for _, r := range [][2]string{{"tea", "2"}, {"rice", "1"}, {"tea", "3"}, {"rice", ""}, {"milk", "4"}} {
			writeTo(t, c, 0, r[0], r[1])
		}
		wantRows(t, table, map[string]int{"tea": 3, "milk": 4})
		expect(change{Key: "tea", Old: 1, New: 3}, nil)
		expect(change{Key: "milk", New: 4, Created: true}, nil)
		writeTo(t, c, 0, "tea", "no number")
		expect(change{}, sdk.ErrUndecodable)
		expect(change{Key: "tea", Old: 3, Deleted: true}, nil)
		deletePrices(t, c)
		expect(change{Key: "milk", Old: 4, Deleted: true}, nil)
		table.Close()
		if _, _, more := next(); more {
			t.Error("the loop goes on after Close")
		}
	})
}

// TestSyncIsNotMisledByANodeThatIsCutOff has a node whose metadata keeps the old topic.
func TestSyncIsNotMisledByANodeThatIsCutOff(t *testing.T) {
	chaos.Run(t, chaos.Plan{Nodes: 4}, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 1)
		writeTo(t, c, 0, "tea", "1")
		table := openTable(t, texts(connect(t, c), "prices"))
		cutOff := c.Leader("prices", 0)
		c.Partition(cutOff)
		time.Sleep(30 * time.Second)
		writer := connect(t, c, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == c.Addrs()[cutOff-1] {
				address = c.Addrs()[cutOff%4]
			}
			return c.DialContext(ctx, network, address)
		}))
		if _, err := kadm.NewClient(writer.Kafka()).DeleteTopic(context.Background(), "prices"); err != nil {
			t.Fatal(err)
		}
		if err := texts(writer, "prices").Produce(context.Background(), "milk", "2"); err != nil {
			t.Fatal(err)
		}
		for range 30 {
			wantRows(t, table, rows{"milk": "2"})
			time.Sleep(time.Second)
		}
	})
}
