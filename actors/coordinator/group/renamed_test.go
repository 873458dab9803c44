package group

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// renaming compares a coordinator with a model that keeps offsets by topic id.
type renaming struct {
	*world
	random             *rand.Rand
	committed, pending map[message.TopicID]int64
	epoch              int16
	steps              []string
}

func (r *renaming) note(format string, args ...any) {
	r.steps = append(r.steps, fmt.Sprintf(format, args...))
}

func renameRecord(w *world, t *image.Topic, name string) message.MetadataRecord {
	if t.IsDeleted() {
		return &message.TopicNameRecord{ID: t.ID, Name: name, Deletions: t.Deletions}
	}
	d := message.Deletion{Name: t.Name, Index: w.image.Index + 1, Millis: w.now.UnixMilli()}
	return &message.TopicNameRecord{ID: t.ID, Name: t.Alias(t.Name), Deletions: []message.Deletion{d}}
}

// changeTopic changes the image behind the coordinator's back, and returns the purged names.
func (r *renaming) changeTopic() (gone []string) {
	name, deleted := []string{"t", "u"}[r.random.IntN(2)], slices.Collect(r.image.DeletedTopics())
	t := r.image.Topic(name)
	if t == nil && len(deleted) > 0 && r.random.IntN(3) > 0 {
		t = deleted[r.random.IntN(len(deleted))]
	}
	var record message.MetadataRecord
	switch {
	case t == nil:
		r.created++
		record = &message.TopicRecord{Name: name, ID: message.TopicID{r.created}}
	case r.random.IntN(6) == 0:
		record, gone = &message.TopicRemoved{ID: t.ID}, []string{t.Name}
	default:
		record = renameRecord(r.world, t, name)
	}
	r.note("%T %+[1]v", record)
	r.image, _, _ = r.image.Apply(r.image.Index+1, record)
	return gone
}

func (r *renaming) step(number int64) {
	r.now = r.now.Add(time.Millisecond)
	t, m := r.image.Topic([]string{"t", "u"}[r.random.IntN(2)]), transactional(r.epoch, number)
	if t != nil {
		m.Offsets[0].Topic = t.Name
		m.Offsets[0].TopicID = t.ID
	}
	switch n := r.random.IntN(8); {
	case n < 2 && t != nil:
		r.note("commit %s=%d", t.Name, number)
		r.ask(&m.CommitOffsets)
		r.committed[t.ID] = number
		delete(r.pending, t.ID)
	case n == 2 && t != nil:
		r.note("pending %s=%d", t.Name, number)
		r.joinTxn(m)
		r.pending[t.ID] = number
	case n == 3:
		commits := r.random.IntN(3) > 0
		r.note("end %t", commits)
		r.epoch++
		r.ask(&message.WriteTxnMarker{ProducerID: 7, ProducerEpoch: r.epoch, Commit: commits})
		r.showImage(r.changeTopic())
		r.write(message.OK)
		if commits {
			maps.Copy(r.committed, r.pending)
		}
		clear(r.pending)
	default:
		var gone []string
		for range r.random.IntN(4) {
			gone = append(gone, r.changeTopic()...)
		}
		if n == 4 {
			r.note("failover")
			r.failOver()
			return
		}
		r.showImage(gone)
	}
}

func (r *renaming) showImage(gone []string) {
	r.note("new image")
	r.groups.SetMetadata(r.image, r.image.Layers(1, r.static))
	r.took(r.groups.TopicsChanged(r.now, gone, nil))
}

func TestOffsetsFollowTheirTopics(t *testing.T) {
	for seed := range uint64(3000) {
		r := &renaming{world: newWorld(t, map[string]string{setting.DeletedTopicRetention: "1000"}),
			random:    rand.New(rand.NewPCG(seed, 1)),
			committed: map[message.TopicID]int64{}, pending: map[message.TopicID]int64{}}
		r.setTopic(message.TransactionStateTopic, 1)
		for number := range int64(10 + seed/60) {
			r.step(number)
			got, want := map[string]int64{}, map[string]int64{}
			fetched := answer[*message.OffsetsFetched](r.harness, &message.FetchOffsets{Group: "g", All: true})
			for _, topic := range fetched.Topics {
				got[topic.Topic] = topic.Offsets[0].Offset
			}
			for id, at := range r.committed {
				if topic := r.image.TopicByID(id); topic != nil {
					want[topic.Name] = at
				}
			}
			if !maps.Equal(got, want) {
				t.Fatalf("seed %d: got %v, want %v after %q", seed, got, want, r.steps)
			}
		}
	}
}

func TestAnOffsetOfAnOlderReleaseReturns(t *testing.T) {
	w := newWorld(t, nil)
	id := w.setTopic("t", 2)
	w.ask(commit("", -1, 7))
	w.failOver()
	w.apply(renameRecord(w, w.image.StoredTopic(id), ""))
	w.expectOffset(-1, false)
	w.pass(3 * bounds.Retention)
	w.compact()
	w.failOver()
	w.apply(renameRecord(w, w.image.StoredTopic(id), "t"))
	w.expectFullRetention()
}
