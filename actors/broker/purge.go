package broker

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

const (
	purgeTimeout = 5 * time.Second
	// purgePause gives the files of purged topics the time to go before the disk is measured again.
	purgePause = 200 * time.Millisecond
	// purgeWaitsMax is for how many pauses those files count as free space.
	purgeWaitsMax = 50
	// tinyBytes is the size on this disk below which a topic is purged before older ones.
	tinyBytes = 1 << 20
)

// purger has deleted topics purged while this node's disk is short of space.
// That begins well before the disk refuses records.
//
//	SpaceShort, image ─▶ choosePurge ─▶ DeleteTopics ─▶ controller ─▶ pause ─▶ choosePurge
type purger struct {
	// busy is set from a measurement until the end of the pause after it.
	busy    bool
	request stage.RequestID
	// leaving are the topics of the latest requests, whose files may still be there.
	leaving []*image.Topic
	waits   int
}

// Messages to self.
type (
	purgeChosen struct {
		// index identifies the image from which the topics were chosen.
		index  int64
		topics []*image.Topic
		// leaving are the purged topics that still have files.
		leaving []*image.Topic
	}
	purgePaused struct{}
)

// check begins a round if the disk is short of space and there are deleted topics.
func (p *purger) check(c stage.Context, img *image.Image) {
	if p.busy || img.DeletedPartitionCount() == 0 || vfs.SpaceOf(c.FS()).State().Shortfall() == 0 {
		return
	}
	p.busy = true
	files, leaving := c.FS(), p.leaving
	c.Offload(cleanupCost, func() any { return choosePurge(files, img, leaving) })
}

// choosePurge chooses deleted topics whose files on this disk cover its shortfall.
func choosePurge(files vfs.FS, img *image.Image, leaving []*image.Topic) *purgeChosen {
	chosen, freed := &purgeChosen{index: img.Index}, int64(0)
	for _, t := range leaving {
		if bytes := topicBytes(files, t); bytes > 0 && img.StoredTopic(t.ID) == nil {
			chosen.leaving = append(chosen.leaving, t)
			freed += bytes
		}
	}
	vfs.SpaceOf(files).Measure()
	var stored []sizedTopic
	for t := range img.DeletedTopics() {
		if bytes := topicBytes(files, t); bytes > 0 {
			stored = append(stored, sizedTopic{t, bytes})
		}
	}
	chosen.topics = coverShortfall(stored, vfs.SpaceOf(files).State().Shortfall()-freed)
	return chosen
}

// sizedTopic is a deleted topic with the size of its files on this disk.
type sizedTopic struct {
	topic *image.Topic
	bytes int64
}

func (t sizedTopic) purgeClass() image.PurgeClass { return t.topic.PurgeClass(t.bytes < tinyBytes) }

// coverShortfall returns the topics to purge, by their class and then the oldest first. It spares
// those that are not needed beside a later choice. all are in the order of their deletion.
func coverShortfall(all []sizedTopic, shortfall int64) (topics []*image.Topic) {
	slices.SortStableFunc(all, func(a, b sizedTopic) int { return cmp.Compare(a.purgeClass(), b.purgeClass()) })
	count := 0
	for ; count < len(all) && shortfall > 0; count++ {
		shortfall -= all[count].bytes
	}
	for _, t := range slices.Backward(all[:count]) {
		if shortfall+t.bytes <= 0 {
			shortfall += t.bytes
		} else {
			topics = append(topics, t.topic)
		}
	}
	slices.Reverse(topics)
	return topics
}

// topicBytes returns the size of a topic's files, as far as they can be listed.
func topicBytes(files vfs.FS, t *image.Topic) (bytes int64) {
	for i := range int32(len(t.Partitions)) {
		dir := t.PartitionID(i).Dir()
		names, _ := files.List(dir)
		for _, name := range names {
			if info, err := files.Stat(dir + "/" + name); err == nil {
				bytes += info.Size()
			}
		}
	}
	return bytes
}

func (p *purger) receive(c stage.Context, img *image.Image) {
	switch m := c.Message().(type) {
	case *purgeChosen:
		p.purge(c, img, m)
	case *purgePaused:
		p.busy = false
		p.check(c, img)
	default: // the request has ended, in whatever way
		p.request = 0
		c.After(purgePause, &purgePaused{})
	}
}

func (p *purger) purge(c stage.Context, img *image.Image, m *purgeChosen) {
	p.leaving = append(m.leaving, m.topics...)
	if len(m.topics) == 0 {
		p.waits++
		if p.waits > purgeWaitsMax {
			p.leaving = nil
		}
		p.busy = len(m.leaving) > 0 || img.Index != m.index
		if p.busy {
			c.After(purgePause, &purgePaused{})
		}
		return
	}
	p.waits = 0
	ask := &message.DeleteTopics{By: "node " + image.BrokerName(c.Self().Node), Purge: message.PurgeForSpace}
	for _, t := range m.topics {
		ask.Topics = append(ask.Topics, message.TopicRef{Name: t.Name})
	}
	c.Log().Warn("purging deleted topics early: the disk is short of space",
		"topic", m.topics[0].Deletion().Name, "count", len(m.topics), "free", vfs.SpaceOf(c.FS()).State().Free)
	p.request = c.Ask(message.ControllerAt(c.Self().Node), ask, purgeTimeout)
}
