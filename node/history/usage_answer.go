package history

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// throttleKeptFor is how long a client is listed after its last delay.
const throttleKeptFor = time.Hour

// answerUsage returns the node's part. Its totals are the ledger's, like the metrics.
func (h *History) answerUsage(img *image.Image, closed closedLogs, wanted func(topic string) bool) *vitals.Usage {
	ledger := h.sources.Traffic.Ledger
	stored, isComplete := h.sources.storedByTopic(img, closed, wanted)
	topics := make(map[string]vitals.TopicUsage, len(stored))
	for name, bytes := range stored {
		topics[name] = vitals.TopicUsage{Stored: bytes}
	}
	isListed := func(name string) bool {
		return name == usage.Other || name == usage.Backups || (img.Topic(name) != nil && wanted(name))
	}
	for name, e := range ledger.Throttles.Topics.All() {
		if isListed(name) {
			topics[name] = vitals.TopicUsage{Stored: stored[name], Throttled: e.Counts.Total()}
		}
	}
	flows := ledger.Topics.All()
	for name := range flows {
		if !isListed(name) {
			delete(flows, name)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for name, e := range flows {
		t := topics[name]
		t.Rates = h.usage.topics.of(name)
		t.TotalIn = e.Counts.Bytes[usage.In].Load()
		t.TotalOut = e.Counts.Bytes[usage.Out].Load()
		topics[name] = t
	}
	return &vitals.Usage{Topics: topics, Users: h.usage.ofUsers(img, ledger), LacksSizes: !isComplete}
}

// ofUsers returns the users that have traffic, or were throttled.
func (s *usageRates) ofUsers(img *image.Image, ledger *usage.Traffic) map[string]vitals.UserTraffic {
	all := map[string]vitals.UserTraffic{}
	for name, e := range ledger.Users.All() {
		all[name] = vitals.UserTraffic{Name: readableName(img, name), Rates: s.users.of(name),
			TotalIn: e.Counts.Bytes[usage.In].Load(), TotalOut: e.Counts.Bytes[usage.Out].Load()}
	}
	for labels, e := range ledger.Throttles.Quotas.All() {
		if _, name, _ := usage.ThrottleLabels(labels); name != "" {
			u := all[name]
			u.Name = readableName(img, name)
			u.Throttled += e.Counts.Total()
			all[name] = u
		}
	}
	return all
}

func readableName(img *image.Image, user string) string { return img.NameOf("User:" + user) }

// answerThrottles returns the clients that were delayed lately.
func (h *History) answerThrottles(img *image.Image, visible kafka.Visible) (all []vitals.Throttle) {
	now := time.Now()
	isHidden := func(topic string) bool { return !visible(kmsg.ACLResourceTypeTopic, topic) }
	for _, c := range h.sources.Traffic.Ledger.Throttles.Since(now.Add(-throttleKeptFor)) {
		all = append(all, vitals.Throttle{User: c.User, Name: readableName(img, c.User), ClientID: c.ClientID,
			Host: c.Host, Quota: vitals.Quota(c.Quota), Topics: slices.DeleteFunc(c.Topics, isHidden),
			Total: c.Total, Ago: max(now.Sub(c.Until), 0), Share: c.Share(now)})
	}
	return all
}
