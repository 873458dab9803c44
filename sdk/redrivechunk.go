package sdk

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/internal/client/txn"
)

// redriveChunk limits the letters that are in memory together, and one transaction.
var redriveChunk = volume{records: 1000, bytes: 4 << 20}

// returning is a selected letter.
type returning struct {
	foundLetter
	// record is nil until the letter is prepared, and if it has an Err or is skipped.
	record     *kgo.Record
	isPrepared bool
	// wasLeft is set if an earlier call could not return the letter.
	wasLeft bool
	// span ends with the letter, and has no other letter of the group.
	span letterSpan
}

func (l *returning) isSkipped() bool { return l.Repeated || l.Superseded }

// isOpen reports whether the letter may still return.
func (l *returning) isOpen() bool { return l.Err == nil && !l.isSkipped() }

// returnRound returns the round's letters of a partition.
func (r *redrive) returnRound(ctx context.Context, p *letterPartition) error {
	var letters []returning
	var size volume
	err := r.scanLetters(ctx, p, p.next, p.roundEnd, func(found foundLetter) (err error) {
		p.span = letterSpan{p.span.end, found.LetterOffset + 1}
		if p.place.covers(found.Letter) || !r.selects(&p.place, &found.Letter) {
			return nil
		}
		if !size.fits(volume{records: 1}, redriveChunk) {
			if err := r.returnChunk(ctx, &p.place, letters, found.LetterOffset); err != nil {
				return err
			}
			letters, size = nil, volume{}
		}
		r.checkTarget(&found)
		wasLeft := p.place.left.has(found.LetterOffset)
		if found.Err == nil {
			found.Repeated, err = r.isRepeat(ctx, found, wasLeft)
		}
		found.from = fetch.Clone(found.from)
		letters = append(letters, returning{foundLetter: found, span: p.span, wasLeft: wasLeft})
		size.add(payloadSize(found.from))
		return err
	})
	if err != nil {
		return err
	}
	return r.returnChunk(ctx, &p.place, letters, p.roundEnd)
}

// returnChunk returns letters, and moves the place to next. Their records can be much larger than
// they are, and then take several transactions.
func (r *redrive) returnChunk(ctx context.Context, place *redrivePlace, letters []returning, next int64) error {
	if err := r.readNewest(ctx, letters); err != nil {
		return err
	}
	if err := r.prepareAhead(ctx, letters); err != nil {
		return err
	}
	first, size := 0, volume{}
	for i := range letters {
		l := &letters[i]
		if err := r.prepare(ctx, l); err != nil {
			return err
		}
		isFull := !size.fits(volume{records: 1}, redriveChunk)
		if i > first && (isFull || r.isLarge(l.record) || r.isLarge(letters[first].record)) {
			if err := r.returnLetters(ctx, place, letters[first:i], l.LetterOffset); err != nil {
				return err
			}
			clear(letters[first:i])
			first, size = i, volume{}
		}
		size.add(payloadSize(cmp.Or(l.record, l.from)))
	}
	return r.returnLetters(ctx, place, letters[first:], next)
}

// prepareAhead prepares letters in the order of their originals, as far as these fit into memory.
// In their own order the partitions alternate, and each letter would fetch a whole batch.
func (r *redrive) prepareAhead(ctx context.Context, letters []returning) error {
	sorted := make([]*returning, len(letters))
	for i := range letters {
		sorted[i] = &letters[i]
	}
	slices.SortStableFunc(sorted, func(a, b *returning) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition),
			cmp.Compare(a.Offset, b.Offset))
	})
	room := 4 * redriveChunk.bytes
	for i := 0; i < len(sorted) && room > 0; i++ {
		if err := r.prepare(ctx, sorted[i]); err != nil {
			return err
		}
		if record := sorted[i].record; record != nil {
			room -= payloadSize(record)
		}
	}
	return nil
}

// prepare sets a letter's record, or why it has none.
func (r *redrive) prepare(ctx context.Context, l *returning) (err error) {
	if l.isPrepared || !l.isOpen() {
		return nil
	}
	l.isPrepared = true
	l.record, err = r.restore(ctx, l.headers, l.from, &l.Letter)
	if err != nil {
		return err
	}
	r.spareNewer(l)
	if l.record != nil {
		if err := r.checkRestored(ctx, &l.foundLetter); err != nil {
			return err
		}
	}
	if l.Err != nil {
		l.record = nil
	}
	if l.record != nil && r.isOfShareGroup && !hasCopy(l.from) && r.failed.findsAgain(l.foundLetter) {
		l.Repeated = true
		l.record = nil
	}
	return nil
}

// returnLetters writes the records of letters, and moves the place to next. If a broker refuses one
// of them, only that letter stays.
func (r *redrive) returnLetters(ctx context.Context, place *redrivePlace, letters []returning, next int64) error {
	for search := txn.NewSearch(len(letters)); !search.Done(); {
		from, to := search.Range()
		end := next
		if to < len(letters) {
			end = letters[to].LetterOffset
		}
		err := r.commitLetters(ctx, place, letters[from:to], end)
		if errors.Is(err, errKeyChanged) { // fewer of them have records now
			continue
		}
		if err != nil && (errors.Is(err, ErrOutcomeUnknown) || !isRecordsFault(err)) {
			return err
		}
		if search.Report(err != nil) {
			letters[from].Err = err
			letters[from].record = nil
			if err := r.commitLetters(ctx, place, letters[from:to], end); err != nil {
				return err
			}
		} else if err != nil {
			continue
		}
		for _, l := range letters[from:to] {
			report := r.options.Report
			if l.isSkipped() {
				report = r.options.Skipped
			}
			if report != nil {
				report(l.Letter)
			}
		}
	}
	return nil
}

// commitLetters writes the records of letters and moves the place to next, in one transaction.
func (r *redrive) commitLetters(ctx context.Context, place *redrivePlace, letters []returning, next int64) error {
	var records []*kgo.Record
	var passed []letterSpan
	isLeftAnew := false
	for _, l := range letters {
		if l.record != nil {
			records = append(records, new(*l.record))
		}
		if l.Err == nil {
			passed = append(passed, l.span)
		} else if r.filter.matches(l.Letter) { // otherwise this pass does not cover it
			isLeftAnew = isLeftAnew || !l.wasLeft
			place.left.set(l.span, true)
		}
	}
	// A left letter must be stored before its repeats are passed, which can be in other partitions.
	if len(passed) == 0 && !isLeftAnew {
		return nil
	}
	filter := r.filter
	if !place.leavesKinds {
		filter = filter.withAllKinds()
	}
	moved := place.after(filter, next)
	for _, span := range passed {
		moved.left.set(span, false)
	}
	if !r.options.DryRun {
		if err := r.write(ctx, letters, records, *place, moved); err != nil {
			return err
		}
		moved.stored = storedPlace{moved.offset, moved.metadata()}
	}
	*place = moved
	r.returned += len(records)
	return nil
}

// write commits the records of letters, which may be none, together with a new place.
func (r *redrive) write(ctx context.Context, letters []returning, records []*kgo.Record,
	old, moved redrivePlace) error {
	if len(records) > 0 {
		if err := r.suitPool(ctx, records[0]); err != nil {
			return err
		}
	}
	return r.client.transact(ctx, r.pool, func(tx context.Context) error { return r.client.addAll(tx, records) },
		func(ctx context.Context, p *txnProducer) error {
			if err := r.checkUnchanged(ctx, p, letters); err != nil {
				return err
			}
			if err := r.movePlace(ctx, p, old, moved); err != nil || len(records) > 0 {
				return err
			}
			return p.CommitOffsetsAlone(ctx)
		})
}

// addAll puts records into the transaction of a context.
func (c *Client) addAll(tx context.Context, records []*kgo.Record) error {
	sink, err := c.sinkOf(tx)
	for i := 0; err == nil && i < len(records); i++ {
		err = sink.add(tx, records[i])
	}
	return err
}
