package history

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// waitingUpload is the records of a partition that have no upload.
type waitingUpload struct {
	bytes int64
	// since is when the first of them arrived, or when this node first saw them.
	since time.Time
}

// uploadMeter measures what waits for an upload. It takes ages from arrivals, because producers
// choose the timestamps of records. One goroutine uses it.
type uploadMeter struct {
	sources *Sources
	tails   map[message.PartitionID]*tail
}

// tail is the stable records after a partition's tier.
type tail struct {
	ends vitals.Ends
	// bytes is the size of the batches from the offset from up to next.
	from, next, bytes int64
}

// measure returns the partitions that this node leads and that have a tail. Their logs are open.
func (m *uploadMeter) measure(now time.Time, img *image.Image) map[message.PartitionID]waitingUpload {
	node := m.sources.Stage.Node()
	layers := img.Layers(node, m.sources.Static)
	if layers.Text(setting.RemoteURL) == "" {
		return nil
	}
	waiting, tails := map[message.PartitionID]waitingUpload{}, map[message.PartitionID]*tail{}
	for t := range img.Topics() {
		if !setting.AsksForTiering(img.Config(message.ResourceTopic, t.Name)) || !img.TopicConfig(t, layers).Remote.Copy {
			continue
		}
		for i := range int32(len(t.Partitions)) {
			id := t.PartitionID(i)
			view := m.sources.view(id)
			if view == nil || !view.Bounds().IsLeader {
				continue
			}
			one := m.tails[id]
			if one == nil {
				one = new(tail)
			}
			if one.update(now, view) {
				since, _ := one.ends.Arrival(one.from)
				waiting[id] = waitingUpload{one.bytes, since}
				tails[id] = one
			}
		}
	}
	m.tails = tails
	return waiting
}

// update reads only what is new unless the tier has grown, and reports whether records wait.
func (t *tail) update(now time.Time, view logview.View) bool {
	b := view.Bounds()
	if from := max(b.Tier.OrZero().End, b.LogStart); from != t.from || t.next > b.LastStableOffset {
		*t = tail{ends: t.ends, from: from, next: from}
	}
	for t.next < b.LastStableOffset {
		s, err := view.Read(t.next, b.LastStableOffset, 1<<30, true)
		if err != nil || s.Bytes == 0 {
			break
		}
		t.bytes += int64(s.Bytes)
		t.next = s.Next
	}
	t.ends.Set(now, b.LastStableOffset)
	t.ends.Forget(t.from)
	return t.from < b.LastStableOffset
}

// Uploads returns what waits for an upload, without its Interval.
func (h *History) Uploads(visible kafka.Visible) (u vitals.Uploads) {
	h.mu.Lock()
	waiting := h.uploads
	h.mu.Unlock()
	var oldest message.PartitionID
	now := time.Now()
	for id, w := range waiting {
		u.Bytes += w.bytes
		if age := now.Sub(w.since); age > u.Age {
			u.Age = age
			oldest = id
		}
	}
	if u.Age == 0 {
		return u
	}
	if t := h.sources.image().TopicByID(oldest.Topic); t != nil && visible(kmsg.ACLResourceTypeTopic, t.Name) {
		u.Oldest = fmt.Sprintf("%s/%d", t.Name, oldest.Index)
	}
	return u
}

// IsTiered reports whether a topic uses the object store, or has records there. layers are a
// node's.
func IsTiered(img *image.Image, t *image.Topic, layers setting.Layers) bool {
	if !setting.AsksForTiering(img.Config(message.ResourceTopic, t.Name)) {
		return false
	}
	return img.TopicConfig(t, layers).Remote.Enabled ||
		slices.ContainsFunc(t.Partitions, func(p image.Partition) bool { return p.Tier.HasRecords() })
}

// replicaTiers returns the bytes of this node's replicas of the wanted topics that are tiered.
func (s *Sources) replicaTiers(img *image.Image, closed closedSizes, waiting map[message.PartitionID]waitingUpload,
	wanted func(topic string) bool) map[string][]vitals.ReplicaTiers {
	all, layers := map[string][]vitals.ReplicaTiers{}, img.Layers(s.Stage.Node(), s.Static)
	isWanted := func(name string) bool { return IsTiered(img, img.TopicOrAlias(name), layers) && wanted(name) }
	for name, sizes := range s.replicaSizes(img, closed, isWanted) {
		t := img.TopicOrAlias(name)
		for _, size := range sizes {
			p := &t.Partitions[size.Partition]
			all[name] = append(all[name], vitals.ReplicaTiers{Partition: size.Partition, Leads: p.Leader == s.Stage.Node(), Local: size.Bytes,
				Remote: p.Tier.OrZero().Bytes, Waiting: waiting[t.PartitionID(size.Partition)].bytes})
		}
	}
	return all
}
