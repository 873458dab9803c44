package controller

import (
	"maps"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller/metadata"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

const (
	// shortLife is the age below which a topic is short-lived at its deletion.
	shortLife = 10 * time.Minute
	// appraisalAsksMax bounds the requests to partitions that are under way.
	appraisalAsksMax = 64
	appraisalTimeout = 2 * time.Second
	// appraisalDelay gives the leaders of partitions the time to apply a deletion.
	appraisalDelay = 50 * time.Millisecond
)

// appraiser finds the worth of deleted topics while they exceed their cap. It runs on the leader of
// the quorum and stores nothing. A new leader asks again, and knows no topic to be short-lived.
type appraiser struct {
	// created has the young topics that this node has created as the leader.
	created map[message.TopicID]time.Time
	// shortLived are the deleted topics that were young at their deletion.
	shortLived map[message.TopicID]bool
	// worths has the topics of this round and of earlier ones.
	worths map[message.TopicID]metadata.Worth
	// isBusy is set from the timer of a round to its end. renames is Image.Renames at its begin.
	isBusy  bool
	renames int64
	// unasked and asked are the rest of this round.
	unasked []message.PartitionID
	asked   map[stage.RequestID]askedPartition
	// silent are the nodes that have not answered in this round. They are not asked again.
	silent map[message.NodeID]bool
}

type askedPartition struct {
	topic  message.TopicID
	leader message.NodeID
}

func newAppraiser() appraiser {
	return appraiser{created: map[message.TopicID]time.Time{}, shortLived: map[message.TopicID]bool{},
		worths: map[message.TopicID]metadata.Worth{}, asked: map[stage.RequestID]askedPartition{},
		silent: map[message.NodeID]bool{}}
}

// noteChange follows the creations, deletions, undeletes and purges of one entry.
func (a *appraiser) noteChange(now time.Time, before, after *image.Image, change image.Change, leads bool) {
	for _, t := range change.Removed {
		a.forget(t.ID)
	}
	for _, id := range change.Topics {
		switch was, is := before.StoredTopic(id), after.StoredTopic(id); {
		case was == nil && leads:
			a.created[id] = now
		case was == nil || is == nil || was.Name == is.Name:
		default:
			created, isKnown := a.created[id]
			a.forget(id)
			if isKnown && now.Sub(created) < shortLife {
				a.shortLived[id] = true
			}
		}
	}
}

func (a *appraiser) forget(id message.TopicID) {
	delete(a.created, id)
	delete(a.shortLived, id)
	delete(a.worths, id)
}

// beginRound lists the partitions of the deleted topics whose records are not known.
func (a *appraiser) beginRound(img *image.Image) {
	a.renames = img.Renames()
	maps.DeleteFunc(a.worths, func(id message.TopicID, _ metadata.Worth) bool { return img.StoredTopic(id) == nil })
	clear(a.silent)
	for t := range img.DeletedTopics() {
		if w, isKnown := a.worths[t.ID]; isKnown && w.Records != metadata.UnknownRecords {
			continue
		}
		a.worths[t.ID] = metadata.Worth{IsShortLived: a.shortLived[t.ID]}
		for i := range int32(len(t.Partitions)) {
			a.unasked = append(a.unasked, t.PartitionID(i))
		}
	}
}

// askMore sends the next requests, and reports whether the round is over.
func (a *appraiser) askMore(c stage.Context, img *image.Image) (isOver bool) {
	for len(a.unasked) > 0 && len(a.asked) < appraisalAsksMax {
		id := a.unasked[0]
		a.unasked = a.unasked[1:]
		if _, p := img.Partition(id); p == nil || p.Leader == message.NoNode || a.silent[p.Leader] {
			a.addRecords(id.Topic, -1)
		} else {
			request := c.Ask(message.PartitionAt(p.Leader, id), &message.ReadHighWatermark{}, appraisalTimeout)
			a.asked[request] = askedPartition{id.Topic, p.Leader}
		}
	}
	return len(a.asked) == 0
}

// receive takes the answer to one of its requests, and returns false for any other message.
func (a *appraiser) receive(c stage.Context) bool {
	p, isOwn := a.asked[c.Answers()]
	if !isOwn {
		return false
	}
	delete(a.asked, c.Answers())
	records := int64(-1)
	switch m := c.Message().(type) {
	case *message.HighWatermarkRead:
		records = m.Offset
	case *stage.TimedOut:
		a.silent[p.leader] = true
	}
	a.addRecords(p.topic, records)
	return true
}

// addRecords adds the records of one partition; a negative number if they are unknown.
func (a *appraiser) addRecords(topic message.TopicID, records int64) {
	w, isWanted := a.worths[topic]
	if !isWanted {
		return
	}
	if records < 0 || records > metadata.UnknownRecords-w.Records {
		w.Records = metadata.UnknownRecords
	} else {
		w.Records += records
	}
	a.worths[topic] = w
}

// appraisalDue is a message to self.
type appraisalDue struct{}

// schedule has a round begin soon if deleted topics exceed their cap, and some are new.
func (a *appraiser) schedule(c stage.Context, img *image.Image, static setting.Values, leads bool) {
	if !leads || a.isBusy || img.DeletedPartitionCount() == 0 || img.Renames() == a.renames {
		return
	}
	if int64(img.DeletedPartitionCount()) > img.Layers(c.Self().Node, static).Number(setting.DeletedTopicPartitions) {
		a.isBusy = true
		c.After(appraisalDelay, &appraisalDue{})
	}
}

func (k *Controller) beginAppraisal(c stage.Context) {
	k.appraiser.beginRound(k.image)
	k.continueAppraisal(c)
}

// continueAppraisal asks further partitions, or purges after the last answer.
func (k *Controller) continueAppraisal(c stage.Context) {
	a := &k.appraiser
	if !a.askMore(c, k.image) {
		return
	}
	a.isBusy = false
	if !k.leading {
		a.renames = 0
		return
	}
	d, _ := k.machine.Decide(k.proposedImage, k.store.nextIndex(), &metadata.PurgeExcess{Worths: a.worths})
	if len(d.Records) > 0 {
		k.propose(c, d, request{})
	}
	a.schedule(c, k.image, k.opts.Static, k.leading)
}
