package sdk

import (
	"bytes"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// tableFollower feeds a table from its reader, and decides when the topic must be read again.
type tableFollower[V any] struct {
	table  *Table[V]
	topic  *Topic[V]
	reader *reader
	// rows is the table's latest. Only the follower changes it, so it reads it without the lock.
	rows *tableRows[V]
	// retention is the topic's delete.retention.ms. It is nil until a reading needs it.
	retention *time.Duration
	// slowReadings counts the readings in a row that took longer than retention.
	slowReadings int
	// failing is true once listeners have got the present failure.
	failing bool
	// undecodable counts the values since the last line about one.
	undecodable                       int
	decodeLines, loadLines, waitLines logLimit
}

// run follows the topic until the table or its client is closed.
func (f *tableFollower[V]) run() {
	r := f.reader
	defer r.close()
	for {
		news, err := r.poll(r.life)
		if err != nil {
			r.end(err)
			return
		}
		if news.replaced {
			f.beginTopic()
		}
		for _, d := range news.deliveries {
			if reason := f.missed(d); reason != nil {
				r.rewind()
				f.reload(reason)
				break
			}
			updates, err := f.decode(d.records)
			if err != nil {
				r.end(err)
				return
			}
			f.table.apply(d, updates)
		}
		now := time.Now()
		if f.rows != nil {
			f.rows.forgetDeleted(len(r.cursors), now)
			if f.slowReadings > 0 && !f.rows.caughtUpAt(len(r.cursors), now).IsZero() {
				f.slowReadings = 0
			}
		}
		failure := r.failure()
		lasts := failure.lasts(now)
		f.table.announce(failure, lasts && !f.failing)
		f.failing = lasts
	}
}

// beginTopic begins to read a topic that is new to the table.
func (f *tableFollower[V]) beginTopic() {
	var reason error
	switch {
	case f.rows != nil && f.rows.layout.exists():
		reason = errors.New("the topic was deleted")
	case !f.reader.layout.exists():
		f.reader.report(kgo.LogLevelWarn, "a table is empty until its topic is created")
	}
	f.slowReadings = 0
	f.reload(reason)
}

// reload begins a new reading, and logs the reason if there is one.
func (f *tableFollower[V]) reload(reason error) {
	if reason != nil && f.loadLines.allow() {
		f.reader.report(kgo.LogLevelWarn, "a table reads its topic again", "err", reason)
	}
	f.retention = nil
	f.rows = f.table.reload(f.reader.layout)
}

const (
	// slowReadingMin is the time that a reading may take whatever delete.retention.ms is.
	slowReadingMin = time.Second
	// slowReadingsMax is how often in a row a reading is given up because it took too long.
	slowReadingsMax = 3
)

// missed returns an error if the rows may be wrong after a delivery.
//
// Compaction removes a tombstone after delete.retention.ms, and the table would keep its key for
// ever. Gaps are harmless only in a reading that began less than this time ago. A partition that
// has caught up meets a gap only if it was away, so that is always a reason.
func (f *tableFollower[V]) missed(d *delivery) error {
	progress, begun := f.rows.partitions[d.partition]
	if d.jump != nil || !d.compacted || !begun {
		return d.jump
	}
	if !progress.caughtUpAt.IsZero() {
		return errors.New("compaction has removed records that the table had not read")
	}
	age := time.Since(f.rows.began)
	if age < slowReadingMin || f.slowReadings > slowReadingsMax {
		return nil
	}
	if f.retention == nil {
		f.retention = new(f.reader.deleteRetention(f.reader.life))
	}
	if age < *f.retention {
		return nil
	}
	f.slowReadings++
	if f.slowReadings <= slowReadingsMax {
		return errors.New("reading has taken longer than delete.retention.ms")
	}
	f.reader.report(kgo.LogLevelError, "a table may keep deleted keys: raise delete.retention.ms above the time to read the topic")
	return nil
}

// decode converts records. A value that cannot be decoded deletes its key: the older one is wrong.
// An error ends the table.
func (f *tableFollower[V]) decode(records []*kgo.Record) ([]rowUpdate[V], error) {
	updates := make([]rowUpdate[V], len(records))
	for i, from := range records {
		from.Value = bytes.Clone(from.Value) // a row must not keep the whole batch in memory
		r, err := f.topic.decodeSafely(noWait, from)
		if err != nil && fault.VerdictOf(err).Pause > 0 {
			r, err = f.awaitDecoded(from)
		}
		if err != nil && !recordAtFault(err) {
			return nil, err
		}
		origin := rowOrigin{millis: from.Timestamp.UnixMilli(), offset: from.Offset, partition: from.Partition}
		updates[i] = rowUpdate[V]{key: r.Key, hasValue: err == nil && !r.Tombstone, tableRow: tableRow[V]{r.Value, origin}, err: err}
		if err == nil {
			continue
		}
		f.undecodable++
		if f.decodeLines.allow() {
			f.reader.report(kgo.LogLevelError, "a table has no value for a key", "key", r.Key, "err", err, "values", f.undecodable)
			f.undecodable = 0
		}
	}
	return updates, nil
}

// awaitDecoded decodes a record. While the codec's registry is down, the table keeps its rows and
// reports that failure.
func (f *tableFollower[V]) awaitDecoded(from *kgo.Record) (Record[V], error) {
	life := f.reader.life
	var failure retries
	for {
		sent := time.Now()
		r, err := f.topic.decodeSafely(life, from)
		if fault.VerdictOf(err).Pause == 0 || life.Err() != nil {
			return r, err
		}
		failure.fail(err, sent, time.Now())
		lasts := failure.lasts(time.Now())
		f.table.announce(failure, lasts && !f.failing)
		f.failing = lasts
		if f.waitLines.allow() {
			f.reader.report(kgo.LogLevelWarn, "reading waits until a record can be decoded", "err", err)
		}
		pauseForCodec(life, err)
	}
}
