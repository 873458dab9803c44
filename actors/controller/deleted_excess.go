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
	// appraisalAsksMax bounds the requests to partitions that are under way.
	appraisalAsksMax = 64
	appraisalTimeout = 2 * time.Second
	// appraisalDelay gives the leaders of partitions the time to apply a deletion.
	appraisalDelay = 50 * time.Millisecond
)

// appraiser counts the records of deleted topics while they exceed their cap. It runs on the leader
// of the quorum and stores nothing, so a new leader asks again.
type appraiser struct {
	// records has the topics of this round and of earlier ones, as in metadata.PurgeExcess.
	records map[message.TopicID]int64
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
	return appraiser{records: map[message.TopicID]int64{}, asked: map[stage.RequestID]askedPartition{},
		silent: map[message.NodeID]bool{}}
}

// noteChange forgets the records of the topics that an entry purges, deletes or undeletes.
func (a *appraiser) noteChange(before, after *image.Image, change image.Change) {
	for _, t := range change.Removed {
		delete(a.records, t.ID)
	}
	for _, id := range change.Topics {
		if was, is := before.StoredTopic(id), after.StoredTopic(id); was != nil && is != nil && was.Name != is.Name {
			delete(a.records, id)
		}
	}
}

// beginRound lists the partitions of the deleted topics whose records are not known.
func (a *appraiser) beginRound(img *image.Image) {
	a.renames = img.Renames()
	maps.DeleteFunc(a.records, func(id message.TopicID, _ int64) bool { return img.StoredTopic(id) == nil })
	clear(a.silent)
	for t := range img.DeletedTopics() {
		if records, isKnown := a.records[t.ID]; isKnown && records != metadata.UnknownRecords {
			continue
		}
		a.records[t.ID] = 0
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
	switch sum, isWanted := a.records[topic]; {
	case !isWanted:
	case records < 0 || records > metadata.UnknownRecords-sum:
		a.records[topic] = metadata.UnknownRecords
	default:
		a.records[topic] = sum + records
	}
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
	d, _ := k.machine.Decide(k.proposedImage, k.store.nextIndex(), &metadata.PurgeExcess{Records: a.records})
	if len(d.Records) > 0 {
		k.propose(c, d, request{})
	}
	a.schedule(c, k.image, k.opts.Static, k.leading)
}
