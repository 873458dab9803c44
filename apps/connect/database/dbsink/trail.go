package dbsink

import (
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// admitInterval is the least time between two checks of a table.
	admitInterval = time.Second

	// A stored trail begins with claimed if other connectors must not insert the same records.
	claimed, unclaimed = " t", " s"
	// several stands for the table of a partition that has changed more than one, and replaced for
	// the instance of a table that has been replaced. Both last until the offset is set.
	several, replaced = "*", "!"
)

// trail names the table that a partition's records have changed. It is a stored format, and has
// checksums in the place of texts, since MySQL's last_record holds 64 characters.
type trail struct {
	table string
	Identity
}

// Identity distinguishes the tables that have had one name.
type Identity struct {
	// Instance is different for a table that was created anew.
	Instance string
	// Basis changes with any harmless cause of another Instance, such as the restore of a dump that
	// includes the offsets.
	Basis string
}

func digest(s string) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(s))) }

// trailIn returns zero for a last_record without a trail.
func trailIn(last string) trail {
	if words := strings.Split(last, " "); len(words) == 4 && words[1] != "" {
		return trail{words[1][1:], Identity{words[2], words[3]}}
	}
	return trail{}
}

// trailText returns the end of a partition's last_record.
func (o *offsets) trailText(p connect.Partition) string {
	t, prefix := o.trails[p], claimed
	if t.table == "" {
		return ""
	}
	if o.task.Config.Text("rename.check") == "false" {
		prefix = unclaimed
	}
	return prefix + t.table + " " + t.Instance + " " + t.Basis
}

// use is a way in which the records of a partition change a table.
type use struct {
	from     connect.Partition
	table    *Table
	isInsert bool
}

// admit fails unless a record can be written without doubling a row or overtaking its key.
func (s *Sink) admit(ctx context.Context, sh *Shape, r *connect.Record) (err error) {
	u := use{r.From, sh.Table, sh.Op == OpInsert}
	switch {
	case s.admitted[u]:
		return nil
	case u.isInsert:
		err = s.checkRenamed(ctx, u.table, r)
	case s.options.keyMode != "kafka" && s.task.OrderKeys != nil:
		_, err = s.task.OrderKeys(ctx, r.From.Topic)
	}
	if err != nil {
		return err
	}
	s.admitted[u] = true
	return s.followTrail(ctx, u.table, r.From)
}

// followTrail reports a table that has taken the place of the partition's table. The task goes on,
// since a complete copy looks the same as an older copy.
func (s *Sink) followTrail(ctx context.Context, t *Table, p connect.Partition) (err error) {
	o := s.offsets
	last, next := o.trails[p], trail{table: digest(t.SQL)}
	if o.table == nil || last.Instance == replaced {
		return nil
	}
	if last.table != "" && last.table != next.table {
		o.trails[p] = trail{table: several}
		return nil
	}
	if t.identified.Before(s.admittedAt) {
		if err := s.await(ctx); err != nil {
			return err
		}
		t.identity, err = o.table.Identify(ctx, t)
		if err != nil {
			return err
		}
		t.identified = time.Now()
	}
	next.Identity = last.Identity
	if t.identity.Instance != "" {
		next.Identity = Identity{digest(t.identity.Instance), digest(t.identity.Basis)}
	}
	if next.Basis == last.Basis && next.Instance != last.Instance {
		next.Instance = replaced
		s.task.Log.Warn("a sink's table was replaced or rebuilt, and may lack rows", "table", t.SQL,
			"topic", p.Topic, "partition", p.Number, "before", o.stored[p])
		defer o.reportReplaced()
	}
	o.trails[p] = next
	return nil
}

func (o *offsets) reportReplaced() {
	topics := map[string]bool{}
	for p, t := range o.trails {
		if t.Instance == replaced {
			topics[p.Topic] = true
		}
	}
	if len(topics) > 0 {
		o.task.Report(tablestatus.ReplacedTable, fmt.Sprintf("a table was replaced or rebuilt: stop the connector, and run "+
			"troupe group seek %s TOPIC:PARTITION=OFFSET with the first offset that the table lacks, or with the "+
			"committed offset if it is complete; delete the rows of later inserts first; the topics are %s",
			text.Quote(o.task.OffsetsGroup), text.List(slices.Sorted(maps.Keys(topics)))))
	}
}
