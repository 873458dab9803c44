//go:build integration

package sync

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

func format(name string) string { return tablesync.FormatSetting + "=" + name }

// TestSeedsOutlastKillsInTheFirstCopy begins each generated script with a large table, and kills
// both connectors while they copy it. Half of the seeds also write to it meanwhile.
func TestSeedsOutlastKillsInTheFirstCopy(t *testing.T) {
	for _, product := range []string{"postgres", "mysql", "mariadb"} {
		t.Run(product, func(t *testing.T) {
			sources, targets := startServer(t, product), startServer(t, "postgres")
			for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
				t.Run(fmt.Sprint(seed), func(t *testing.T) {
					t.Parallel()
					script := generate(t, sources(t), seed, surrounding{})
					start, c := slices.Index(script, stepStart), newFirstCopy(t, sources(t), targets(t))
					for _, step := range script[:start] {
						must(t, c.execute(step))
					}
					c.run(rand.New(rand.NewPCG(seed, 1)))
					if done, err := replay(c.pipeline, script[start:], true, patience); err != nil {
						t.Errorf("%v\nscript:\n%s", err, describe(script[:start+done]))
					}
				})
			}
		})
	}
}

// firstCopy is a pipeline with the table bulk.
type firstCopy struct {
	*pipeline
	reader *kgo.Client
	sent   int64
}

func newFirstCopy(t *testing.T, source, target *database) *firstCopy {
	brokers, blocks, schema := embed.Start(t), tablesync.Blocks, source.name
	if source.isPostgres() {
		blocks, schema = tablesync.Texts, "public"
	}
	source.source = append(source.source, format(blocks))
	p := newPipelineAt(t, strings.Join(brokers.Addrs(), ","), source, target)
	topic := "shop." + schema + ".bulk"
	_, err := kadm.NewClient(brokers.NewClient()).CreateTopic(t.Context(), 1, 1, nil, topic)
	must(t, err)
	return &firstCopy{pipeline: p, reader: brokers.NewClient(kgo.ConsumeTopics(topic))}
}

func (c *firstCopy) run(random *rand.Rand) {
	const rows = 1 << 17
	t, target := c.t, c.targets[0]
	c.source.run(t, "COMMIT; CREATE TABLE bulk (id int PRIMARY KEY, n int); INSERT INTO bulk VALUES (0, 0)")
	for count := 1; count < rows; count *= 2 {
		c.source.run(t, fmt.Sprintf("INSERT INTO bulk SELECT id + %d, id FROM bulk", count))
	}
	c.source.run(t, map[bool]string{true: "ANALYZE bulk", false: "ANALYZE TABLE bulk"}[c.source.isPostgres()])
	writes := random.IntN(2) == 0
	for _, r := range []*runner{c.capture, c.capture, c.sinks, c.sinks} {
		progress := c.sentRows
		if r == c.sinks {
			progress = c.storedRows
		}
		before := progress()
		c.capture.start()
		r.start()
		for end := time.Now().Add(patience); progress() == before && before < rows && time.Now().Before(end); {
			time.Sleep(2 * time.Millisecond)
		}
		time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
		r.kill()
		t.Logf("killed at %d rows of %d", progress(), rows)
		if id := random.IntN(rows); writes {
			c.source.run(t, fmt.Sprintf("UPDATE bulk SET n = -1 WHERE id %% 5003 = %d; DELETE FROM bulk WHERE id = %d",
				id%5003, id))
		}
	}
	c.start()
	const digest = "SELECT count(*), sum(id), sum(n), sum(id % 7 * n) FROM bulk"
	want := c.source.run(t, digest)
	must(t, c.explain(wait.Poll(patience, func() error {
		got, err := target.query(digest)
		if err == nil && got.String() != want {
			err = fmt.Errorf("the copy has %s instead of %s", got, want)
		}
		return err
	})))
	c.source.run(t, "DROP TABLE bulk") // it would make each comparison slow
}

// sentRows returns the highest sequence number in the topic, committed or not.
func (c *firstCopy) sentRows() int64 {
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Millisecond)
	defer cancel()
	for _, r := range c.reader.PollFetches(ctx).Records() {
		at, _, _ := tablesync.ReadMarks(&connect.Record{Headers: []connect.Header{connect.Header(r.Headers[0])}})
		c.sent = max(c.sent, at.Sequence)
	}
	return c.sent
}

func (c *firstCopy) storedRows() (rows int64) {
	r, _ := c.targets[0].query("SELECT state::json ->> 'sequence' FROM troupe_sync_state WHERE name LIKE '%bulk%'")
	_, _ = fmt.Sscan(r.String(), &rows) // the table and its row are missing at first
	return rows
}

// forger sends the records of a table with a time as its key, as a source would.
type forger struct {
	t      *testing.T
	client *kgo.Client
	shape  *tablesync.Shape
	at     tablesync.Position
}

func newForger(t *testing.T, target *database, sink ...string) (*forger, *runner) {
	brokers := embed.Start(t)
	f := &forger{t: t, client: brokers.NewClient(), at: tablesync.Position{Generation: 1},
		shape: &tablesync.Shape{Key: []string{"at"}, Columns: []tablesync.Column{
			{Name: "at", Schema: &connect.Schema{Type: connect.TypeString, Name: "io.debezium.time.ZonedTimestamp"}},
			{Name: "note", Schema: &connect.Schema{Type: connect.TypeString}}}}}
	_, err := kadm.NewClient(f.client).CreateTopic(t.Context(), 1, 1, nil, itemsTopic)
	must(t, err)
	f.mark(tablesync.Marker{Kind: tablesync.Begin, Shape: f.shape, Rows: 50_000})
	return f, newRunner(t, brokers.Addrs()[0], sinkSettings(target, sink...))
}

func (f *forger) send(r connect.Record) {
	out := &kgo.Record{Topic: itemsTopic}
	out.Value, _ = r.Value.Value.(tablesync.Packed)
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader(h))
	}
	must(f.t, f.client.ProduceSync(f.t.Context(), out).FirstErr())
}

func (f *forger) mark(m tablesync.Marker) {
	m.Name = tablesync.Name{Product: tablesync.Postgres, Schema: "public", Table: "items"}
	if m.Kind == tablesync.End {
		f.at.Sequence++
	}
	f.send(m.Record(itemsTopic, f.at))
}

// block takes changes such as "r1a": an operation, the day of the key, and the note.
func (f *forger) block(hasTexts bool, changes ...string) {
	w, text := tablesync.NewBlockWriter(f.shape, 0, hasTexts), f.shape.Columns[1].Schema
	for _, c := range changes {
		w.Begin(c[:1])
		if hasTexts {
			w.AddExact(text, nil, "2024-01-0"+c[1:2]+" 00:00:00+00")
		} else {
			w.AddValue(text, "2024-01-0"+c[1:2]+"T00:00:00Z")
		}
		if c[0] != 'd' {
			w.AddValue(text, c[2:])
		}
		w.End(true)
	}
	var r connect.Record
	w.Seal(&r)
	f.at.Sequence += int64(len(changes))
	r.Headers = append(r.Headers, f.at.Header())
	f.send(r)
}

func awaitRows(t *testing.T, r *runner, d *database, query, want string) {
	t.Helper()
	wait.NoError(t, patience, func() error {
		got, err := d.query(query)
		if err != nil || got.String() != want {
			return fmt.Errorf("%s gives %q instead of %q: %v\n%s", query, got, want, err, r.output())
		}
		return nil
	})
}

func awaitOutput(t *testing.T, r *runner, text string) {
	t.Helper()
	wait.Until(t, patience, text, func() bool { return strings.Contains(r.output(), text) })
}

func TestBlocksInATarget(t *testing.T) {
	const notes = "SELECT extract(day FROM at), note FROM items ORDER BY 1"
	const stored = "SELECT state::json ->> 'sequence' FROM troupe_sync_state"
	const keys = "SELECT count(*) FROM pg_constraint WHERE conname LIKE 'troupe_sync_%_1_pkey'"
	const asides = "SELECT tablename FROM pg_tables WHERE tablename ~ '^troupe_sync_.{20}_'"
	targets := startServer(t, "postgres")
	t.Run("rows that were sent twice precede the key", func(t *testing.T) {
		target := targets(t)
		target.run(t, "CREATE PUBLICATION everything FOR ALL TABLES")
		f, sink := newForger(t, target)
		f.block(true, "r1a", "r2b", "r2b", "r3c")
		sink.start()
		awaitRows(t, sink, target, stored, "4")
		awaitRows(t, sink, target, keys, "0")
		sink.kill()
		f.block(false, "r3c", "r1a")
		f.mark(tablesync.Marker{Kind: tablesync.End})
		sink.start()
		awaitRows(t, sink, target, notes, "1|a, 2|b, 3|c")
		awaitRows(t, sink, target, keys, "1")
		awaitRows(t, sink, target, "SELECT relreplident FROM pg_class WHERE relname = 'items'", "d")
	})
	t.Run("the first change builds the key", func(t *testing.T) {
		target := targets(t)
		f, sink := newForger(t, target)
		f.block(true, "r1a", "r2b", "r2b")
		sink.start()
		awaitRows(t, sink, target, stored, "3")
		f.block(true, "r2new", "r3c", "r3c", "u2new", "d1", "r4d")
		awaitRows(t, sink, target, keys, "1")
		f.mark(tablesync.Marker{Kind: tablesync.End})
		awaitRows(t, sink, target, notes, "2|new, 3|c, 4|d")
	})
	t.Run("a truncated generation is not published", func(t *testing.T) {
		target := targets(t)
		f, sink := newForger(t, target)
		f.block(true, "r1a")
		sink.start()
		awaitRows(t, sink, target, stored, "1")
		target.run(t, "TRUNCATE "+target.run(t, asides))
		f.block(true, "r2b")
		f.mark(tablesync.Marker{Kind: tablesync.End})
		awaitOutput(t, sink, "was truncated")
		awaitRows(t, sink, target, "SELECT to_regclass('items')", "NULL")
	})
	t.Run("a generation that a dump has locked is dropped later", func(t *testing.T) {
		target := targets(t)
		f, sink := newForger(t, target)
		f.mark(tablesync.Marker{Kind: tablesync.End})
		sink.start()
		awaitRows(t, sink, target, "SELECT count(*) FROM items", "0")
		f.at = tablesync.Position{Generation: 2}
		f.mark(tablesync.Marker{Kind: tablesync.Begin, Shape: f.shape})
		f.block(true, "r1a", "r2b")
		awaitRows(t, sink, target, stored, "2")
		aside := target.run(t, asides)
		target.run(t, "BEGIN; LOCK "+aside+" IN ACCESS SHARE MODE")
		f.mark(tablesync.Marker{Kind: tablesync.End})
		f.block(true, "c3c")
		awaitRows(t, sink, target, notes, "1|a, 2|b, 3|c")
		target.run(t, "COMMIT")
		awaitRows(t, sink, target, asides, "")
	})
	t.Run("a key has two spellings", func(t *testing.T) {
		target := targets(t)
		f, sink := newForger(t, target)
		f.block(true, "c2other", "c1old", "d1")
		f.block(false, "c1new")
		f.mark(tablesync.Marker{Kind: tablesync.End})
		sink.start()
		awaitRows(t, sink, target, notes, "1|new, 2|other")
	})
	t.Run("an ordinary sink names the setting", func(t *testing.T) {
		f, sink := newForger(t, targets(t), "table.sync=false")
		f.block(false, "r1a")
		sink.start()
		awaitOutput(t, sink, format(tablesync.Events))
	})
	for _, product := range []string{"mariadb", "iceberg"} {
		t.Run(product+" refuses PostgreSQL's texts", func(t *testing.T) {
			f, sink := newForger(t, startServer(t, product)(t))
			f.block(true, "r1a")
			sink.start()
			awaitOutput(t, sink, format(tablesync.Blocks))
		})
	}
}
