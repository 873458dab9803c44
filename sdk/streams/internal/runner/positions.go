package runner

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/client/manifest"
)

// positionsPartition is the partition of the manifest's topic with a copy of the group's offsets.
// Brokers let those expire, and a task without them would process its inputs again on top of its
// stores and outputs.
//
// Each transaction writes a record for each of its offsets. The key is TOPIC/PARTITION, and the
// value is a bookmark, which has the offset too. It is written along with the changelogs, so their
// ends in it are lower bounds.
const positionsPartition = 1

func positionKey(topic string, partition int32) string { return fmt.Sprintf("%s/%d", topic, partition) }

// positionRecords returns the copies of a batch's offsets.
func (s *session) positionRecords(b *batch, now time.Time) (records []*kgo.Record) {
	mark := b.bookmark()
	for i, writes := range b.Writes {
		mark.ends[len(b.times)+i].Offset += int64(len(writes))
	}
	for topic, offset := range b.offsets {
		records = append(records, &kgo.Record{Topic: manifest.TopicOf(s.plan.App), Partition: positionsPartition, Timestamp: now,
			Key: []byte(positionKey(topic, b.task.Partition)), Value: []byte(mark.metadata(s.layout.topics[topic], offset, b.waiting[topic]...))})
	}
	return records
}

// positions has the committed records of positionsPartition below an offset.
type positions struct {
	metadata map[string]string
	next     int64
}

// takePositions returns all that is committed by now. The caller gives it back to s.positions.
func (s *session) takePositions(ctx context.Context) (known *positions, err error) {
	end, err := s.client.End(ctx, manifest.TopicOf(s.plan.App), positionsPartition)
	if err != nil {
		return nil, err
	}
	select {
	case known = <-s.positions:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if err := s.readPositions(ctx, known, end); err != nil {
		s.positions <- known
		return nil, err
	}
	return known, nil
}

// savedOffsets returns the copy of the offset in each partition of a topic, or -1.
func (s *session) savedOffsets(ctx context.Context, topic link.Topic) (map[int32]int64, error) {
	known, err := s.takePositions(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { s.positions <- known }()
	offsets := map[int32]int64{}
	for partition := range topic.Partitions {
		var saved bookmark
		saved.add(known.metadata[positionKey(topic.Name, partition)])
		offsets[partition], _ = saved.end(topic)
	}
	return offsets, nil
}

// recoverOffsets adds the copy of the offset for each topic in which the group has none.
func (w *worker) recoverOffsets(ctx context.Context, point *commitPoint, missing []string) error {
	s, partition := w.session, w.id.Partition
	known, err := s.takePositions(ctx)
	if err != nil {
		return err
	}
	defer func() { s.positions <- known }()
	// The group's own bookmark is at least as new, or an operator has removed it with a seek.
	withBookmark := len(point.offsets) == 0
	for _, topic := range missing {
		metadata := known.metadata[positionKey(topic, partition)]
		var saved bookmark
		saved.add(metadata)
		offset, _ := saved.end(s.layout.topics[topic])
		waiting := saved.waitingEntries(s.layout.topics[topic])
		if offset <= 0 && len(waiting) == 0 { // also that of an earlier topic with the name
			continue
		}
		point.offsets[topic] = offset
		if withBookmark {
			point.mark.add(metadata)
		} else {
			point.mark.ends = append(point.mark.ends, waiting...)
		}
		s.warn("the group has lost an offset, and a task goes on from its last commit", "topic", topic, "partition", partition, "offset", offset)
	}
	if !withBookmark {
		return nil
	}
	return w.raiseEnds(ctx, &point.mark)
}

// raiseEnds raises the ends in a bookmark to the high watermarks of their changelogs.
func (w *worker) raiseEnds(ctx context.Context, mark *bookmark) error {
	s := w.session
	for _, store := range w.part.Stores {
		changelog := s.layout.topics[store.Changelog(s.plan.App)]
		if least, _ := mark.end(changelog); least < 0 {
			continue
		}
		end, err := s.client.End(ctx, changelog.Name, w.id.Partition)
		if err != nil {
			return err
		}
		mark.ends = append(mark.ends, endOf(changelog, end))
	}
	return nil
}

// readPositions reads on to an offset. It waits for the transactions that are open below it.
func (s *session) readPositions(ctx context.Context, p *positions, end int64) error {
	if p.next >= end {
		return nil
	}
	woken, from := make(chan struct{}, 1), p.next
	if from == 0 {
		from = link.FromStart
	}
	subscription, err := s.subscribe(manifest.TopicOf(s.plan.App), positionsPartition, from, func() { delay.Wake(woken) })
	if err != nil {
		return err
	}
	defer subscription.Close()
	for p.next < end {
		switch d := subscription.Take(); {
		case d == nil:
			select {
			case <-woken:
			case <-ctx.Done():
				return ctx.Err()
			}
		case d.Err != nil:
			return d.Err
		default:
			for _, r := range d.Records {
				p.metadata[string(r.Key)] = string(r.Value)
			}
			p.next = d.Next
		}
	}
	return nil
}
