package node

import (
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/tier"
	"github.com/troupe-broker/troupe/node/history"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// addStore adds the object store, and the topics that are being restored.
func (r *reporter) addStore(report *vitals.Report, visible kafka.Visible) {
	n := r.node
	img := n.currentImage()
	layers := img.Layers(n.config.ID, n.config.Values)
	for t := range img.Topics() {
		report.HasTieredTopics = report.HasTieredTopics || history.IsTiered(img, t, layers)
		if t.Restoring && visible(kmsg.ACLResourceTypeTopic, t.Name) {
			report.Restoring = append(report.Restoring, t.Name)
		}
	}
	report.Store = r.store(img, visible)
}

// store returns the state of the object store; nil if the node has none. It sends no request.
func (r *reporter) store(img *image.Image, visible kafka.Visible) *vitals.Store {
	n := r.node
	if n.store == nil {
		return nil
	}
	claim := n.store.guard.Status()
	s := &vitals.Store{URL: n.store.url, Endpoint: n.store.endpoint, Marks: claim.Marks, IsCopied: claim.IsCopied,
		Uploads: r.history.Uploads(visible)}
	s.Uploads.Interval = img.Layers(n.config.ID, n.config.Values).Millis("remote.storage.upload.interval.ms")
	if claim.Refusal != nil {
		s.Refusal = claim.Refusal.Error()
	}
	if since, causes := n.store.meter.Usage().Failing(); causes != nil {
		s.Failure = strings.ReplaceAll(errors.Join(causes...).Error(), "\n", "; ")
		s.Failing = time.Since(since)
	}
	for t := range img.StoredTopics() {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.Tier != nil && p.Leader == n.config.ID {
				s.Bytes += p.Tier.Bytes
			}
		}
	}
	for _, d := range n.readerStats().Damaged {
		t, p := img.Partition(d.Partition)
		if p == nil || !p.Tier.HasRecords() || p.Tier.Start >= d.Err.Next {
			continue // deleted since
		}
		s.DamagedRanges++
		if len(s.Damaged) < damagedNamesMax && visible(kmsg.ACLResourceTypeTopic, t.Name) {
			s.Damaged = append(s.Damaged, vitals.DamagedRange{Topic: t.Name, Partition: d.Partition.Index,
				First: max(d.Err.First, p.Tier.Start), Last: d.Err.Next - 1, Object: d.Err.Object, Cause: d.Err.Err.Error()})
		}
	}
	return s
}

func (n *Node) readerStats() tier.ReaderStats {
	stats, _ := n.stage.Published(message.RemoteReaderAt(n.config.ID)).(tier.ReaderStats)
	return stats
}
