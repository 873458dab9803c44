package admin

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// Thresholds for disk space.
const (
	// A disk is nearly full with less than a tenth and less than lowBytes free, or less than a
	// fiftieth.
	lowBytes = 10 << 30
	// growthSpanMin is the shortest history from which a forecast is made.
	growthSpanMin = 15 * time.Minute
	// forecastReach is how many times its history a forecast looks ahead: a week from an hour.
	forecastReach = 7 * 24
	fullSoon      = 6 * time.Hour
	// A flood of records is reported after floodSpanMin, if it fills the disk within floodReach times
	// its duration.
	floodSpanMin = 10 * time.Second
	floodReach   = 10
	// segmentsPerDisk is the share of its disk to which a node with a reserve limits a segment.
	segmentsPerDisk = 64
)

// topicUsage is the share of a topic in a node's disk.
type topicUsage struct {
	topic          string
	bytes, largest int64 // of all its replicas there, and of the largest one
	replicas       int64
}

// usageOn returns the topics on a node, the largest first, and their sum.
func (f *clusterFacts) usageOn(id int32) (topics []topicUsage, sum int64) {
	byTopic := map[string]topicUsage{}
	for key, size := range f.nodes[id].sizes {
		u := byTopic[key.topic]
		byTopic[key.topic] = topicUsage{key.topic, u.bytes + size, max(u.largest, size), u.replicas + 1}
		sum += size
	}
	return slices.SortedFunc(maps.Values(byTopic), func(a, b topicUsage) int {
		return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.topic, b.topic))
	}), sum
}

func (f *clusterFacts) spaceEvidence(id int32, d logDir) []string {
	lines := []string{fmt.Sprintf("%s of %s are free at %s.", text.Bytes(d.free), text.Bytes(d.size), d.path)}
	if topics, sum := f.usageOn(id); sum > 0 {
		lines = append(lines, fmt.Sprintf("The node's topics take %s; the largest is %s with %s.",
			text.Bytes(sum), topicInWords(topics[0].topic), text.Bytes(topics[0].bytes)))
	}
	if _, deleted := f.deletedOn(id); deleted > 0 {
		lines = append(lines, fmt.Sprintf("Deleted topics keep %s of that until they are purged.", text.Bytes(deleted)))
	}
	disk := f.nodes[id].disk()
	if disk.Reserve > 0 {
		lines[0] += fmt.Sprintf(" Records are refused below %s (disk.reserve.bytes).", text.Bytes(disk.Reserve))
	}
	switch g := disk.Filling; {
	case f.isFilledByOthers(id, d):
		lines = append(lines, "Another program's files fill the disk, not this node's topics.")
	case fillingTopic(disk) != "":
		lines = append(lines, fmt.Sprintf("The topic %s fills the disk: it has grown by %s in the last %s.",
			g.Topic, text.Bytes(g.TopicBytes), roughDuration(g.Span)))
	}
	return lines
}

// isNotable reports whether a growth matters for a disk.
func isNotable(d vitals.Disk, growth int64) bool { return growth > max(d.Reserve/4, fullBytes) }

// fillingTopic returns the topic that has grown most; empty if that does not explain the disk.
func fillingTopic(d vitals.Disk) string {
	if !isNotable(d, d.Filling.TopicBytes) {
		return ""
	}
	return d.Filling.Topic
}

// isFilledByOthers reports whether other files than topics fill a disk: by their growth, or by
// their size if nothing has grown.
func (f *clusterFacts) isFilledByOthers(id int32, d logDir) bool {
	n := f.nodes[id]
	if g := n.disk().Filling; isNotable(n.disk(), max(g.OtherBytes, g.TopicBytes, g.LogBytes)) {
		return g.OtherBytes > max(g.TopicBytes, g.LogBytes)
	}
	_, sum := f.usageOn(id)
	return n.vitals != nil && !n.vitals.HidesTopics && n.sizes != nil && sum < (d.size-d.free)/4
}

// lacksMetadataRoom reports whether a node cannot store even metadata.
func lacksMetadataRoom(d vitals.Disk) bool {
	return d.Full && (d.Reserve == 0 || d.Free+d.Ballast == 0)
}

// diskFull returns the finding about a disk that refuses records.
func (f *clusterFacts) diskFull(id int32, d logDir) Finding {
	found := Finding{Kind: FindingDiskFull, Severity: SeverityCritical, Nodes: []int32{id},
		Summary: fmt.Sprintf("The disk of node %d is full.", id), Evidence: f.spaceEvidence(id, d),
		Remedy: "Delete other files on the file system of " + d.path +
			", or enlarge it; delete nothing in that directory."}
	found = f.withConsequences(f.withDrain(found))
	if len(found.Commands) > 0 { // a move loses no records
		return found
	}
	return f.withRetention(found, d)
}

// checkSpace finds a disk that is nearly full, or will be full soon.
func (f *clusterFacts) checkSpace(id int32) (findings []Finding) {
	for _, d := range f.nodes[id].directories() {
		if d.size <= 0 {
			continue
		}
		found := Finding{Kind: FindingDiskFilling, Severity: SeverityWarning, Nodes: []int32{id},
			Remedy: "Delete other files on that file system, or enlarge it."}
		left, reason, filling := f.forecast(id)
		switch {
		case filling:
			found.Summary = fmt.Sprintf("The disk of node %d will be full in about %s.", id, roughDuration(left))
			found.Evidence = append(f.spaceEvidence(id, d), reason)
			if left < fullSoon {
				found.Severity = SeverityCritical
			}
		case d.free < min(d.size/10, lowBytes) || d.free < d.size/50:
			found.Summary = fmt.Sprintf("The disk of node %d is nearly full.", id)
			found.Evidence = f.spaceEvidence(id, d)
		default:
			continue
		}
		findings = append(findings, f.withRetention(found, d))
	}
	return findings
}

func roughDuration(d time.Duration) string {
	switch {
	case d >= 48*time.Hour:
		return text.Plural(int(math.Round(d.Hours()/24)), "day")
	case d >= 2*time.Hour:
		return text.Plural(int(math.Round(d.Hours())), "hour")
	}
	return text.Plural(max(1, int(d.Minutes())), "minute")
}

// withRetention adds the command that shrinks the topic that fills a disk: the one that grows, or
// else the largest, if that matters.
func (f *clusterFacts) withRetention(found Finding, d logDir) Finding {
	if purging, matters := f.withPurge(found, d); matters {
		return purging
	}
	topics, _ := f.usageOn(found.Nodes[0])
	topics = slices.DeleteFunc(topics, func(u topicUsage) bool { return protocol.IsAlias(u.topic) || u.bytes == 0 })
	if len(topics) == 0 {
		return found
	}
	disk := f.nodes[found.Nodes[0]].disk()
	growing := slices.IndexFunc(topics, func(u topicUsage) bool { return u.topic == fillingTopic(disk) })
	u := topics[max(growing, 0)]
	if (growing < 0 && u.bytes < (d.size-d.free)/4) || f.isFilledByOthers(found.Nodes[0], d) {
		return found
	}
	if !slices.Contains(found.Topics, u.topic) {
		found.Topics = append(found.Topics, u.topic)
	}
	if hold := f.holdOn(u.topic); hold != nil && !f.uploads(u.topic, found.Nodes[0]) {
		return withHold(found, hold)
	}
	if f.topics[u.topic]["cleanup.policy"] != "delete" || strings.HasPrefix(u.topic, "_") {
		return found
	}
	return f.withLowerLimit(found, u)
}

// withLowerLimit adds the command that shrinks a topic, unless its present limit does as much.
func (f *clusterFacts) withLowerLimit(found Finding, u topicUsage) Finding {
	n, settings := f.nodes[found.Nodes[0]], f.topics[u.topic]
	isTiered := f.uploads(u.topic, found.Nodes[0])
	limit, segment := settings.diskRetention("bytes", isTiered), settings.segmentBytesOn(n.disk())
	halve := func(name string) []string {
		return []string{f.command("config set topic", []string{u.topic, fmt.Sprintf("%s=%d", name, u.largest/2)})}
	}
	switch {
	case isTiered && StoreTrouble(n.store()) != "":
	case limit >= 0 && u.largest-segment > limit:
		when := "at the next retention check (log.retention.check.interval.ms)"
		if isTiered {
			when += ", if it is uploaded by then"
		}
		found.Remedy += fmt.Sprintf(" Or wait: %s is already limited to %s per partition, and the rest is deleted %s.",
			u.topic, text.Bytes(limit), when)
	case !isTiered && n.disk().Full && u.largest < 2*segment: // retention deletes only whole segments
		if settings["deletion.protection"] != "true" {
			found.Remedy += fmt.Sprintf(" Or empty %s; this deletes all its records:", u.topic)
			found.Commands = []string{f.command("topic delete-records", []string{u.topic + "=end"})}
		}
	case limit >= 0 && u.largest/2 >= limit:
		found.Evidence = append(found.Evidence, fmt.Sprintf(
			"%s is limited to %s per partition, but only whole segments of up to %s are deleted.",
			u.topic, text.Bytes(limit), text.Bytes(segment)))
	case isTiered:
		found.Remedy += fmt.Sprintf(" Or keep less of %s on disk; its records stay in the object store:", u.topic)
		found.Commands = halve("local.retention.bytes")
	default:
		found.Remedy += fmt.Sprintf(" Or keep less of %s; this deletes the older half of its records:", u.topic)
		found.Commands = halve("retention.bytes")
	}
	return found
}

// segmentBytesOn returns how large a topic's segments get on a disk.
func (s settingMap) segmentBytesOn(d vitals.Disk) int64 {
	bytes := s.number("segment.bytes", 0)
	if d.Reserve > 0 {
		return min(bytes, max(d.Size/segmentsPerDisk, fullBytes))
	}
	return bytes
}

// forecast returns when a node's disk will be full, if that is within the reach of its history and
// retention does not end the growth before.
func (f *clusterFacts) forecast(id int32) (left time.Duration, reason string, filling bool) {
	d := f.nodes[id].disk()
	if soon, why, floods := f.forecastFlood(id); floods {
		return soon, why, true
	}
	if d.GrowthSpan < growthSpanMin || d.Growth <= 0 {
		return 0, "", false
	}
	_, sum := f.usageOn(id)
	free, span := f.roomForRecords(id), d.GrowthSpan.Seconds()
	// Logs cannot have grown by more than they hold. The rest is other programs' files, which come
	// and go, and count only if they fill the disk soon.
	ofLogs := min(d.Growth, float64(sum)/span)
	if g := d.Filling; g.Span >= growthSpanMin && g.OtherBytes > max(g.LogBytes, g.TopicBytes) {
		ofLogs = min(ofLogs, float64(max(g.LogBytes, 0))/g.Span.Seconds())
	}
	rate, cause := ofLogs, "Retention will not free space in time."
	switch {
	case free < ofLogs*span*forecastReach && f.growthWithin(id, d.GrowthSpan*forecastReach, ofLogs) > free:
	case free < (d.Growth-ofLogs)*fullSoon.Seconds():
		rate, cause = d.Growth, "Other files are causing this, not this node's topics."
	default:
		return 0, "", false
	}
	return time.Duration(free / rate * float64(time.Second)), fmt.Sprintf("It has filled by %s an hour over the last %s. %s",
		text.Bytes(rate*time.Hour.Seconds()), roughDuration(d.GrowthSpan), cause), true
}

// roomForRecords returns the bytes that a disk can take, also by purging deleted topics.
func (f *clusterFacts) roomForRecords(id int32) float64 {
	d := f.nodes[id].disk()
	_, deleted := f.deletedOn(id)
	return float64(max(d.Free-d.Reserve, 0) + deleted)
}

// forecastFlood is forecast for topics that grow too fast to wait for a long history.
func (f *clusterFacts) forecastFlood(id int32) (left time.Duration, reason string, filling bool) {
	d := f.nodes[id].disk()
	g, free := d.Filling, f.roomForRecords(id)
	if g.Span < floodSpanMin || free >= float64(g.LogBytes)*floodReach {
		return 0, "", false
	}
	rate := float64(g.LogBytes) / g.Span.Seconds()
	reason = fmt.Sprintf("Topics grow by %s a minute. Retention will not free space in time.",
		text.Bytes(rate*time.Minute.Seconds()))
	filling = f.growthWithin(id, g.Span*floodReach, rate) > free
	return time.Duration(free / rate * float64(time.Second)), reason, filling
}

// growthWithin returns how many more bytes a node's topics can take in some time. If the node names
// the topic that grows, the others count only with their own growth.
func (f *clusterFacts) growthWithin(id int32, reach time.Duration, rate float64) float64 {
	d := f.nodes[id].disk()
	topics, sum := f.usageOn(id)
	room := f.roomToGrow(id, topics, sum, rate)
	at := slices.IndexFunc(topics, func(u topicUsage) bool { return u.topic == fillingTopic(d) })
	if g := d.Filling; at >= 0 && g.Span > 0 && g.LogBytes >= g.TopicBytes {
		others := float64(g.LogBytes-g.TopicBytes) * reach.Seconds() / g.Span.Seconds()
		return min(room, f.roomToGrow(id, topics[at:at+1], 0, rate)+others)
	}
	return room
}

// uploads reports whether a topic's records go from a node to the object store.
func (f *clusterFacts) uploads(topic string, id int32) bool {
	settings, n := f.topics[topic], f.nodes[id]
	return settings["remote.storage.enable"] == "true" && settings["remote.log.copy.disable"] != "true" &&
		(n.vitals == nil || n.store() != nil)
}

// diskRetention returns a topic's limit on disk, in bytes or ms; -1 if it has none.
func (s settingMap) diskRetention(unit string, isTiered bool) int64 {
	const sameAsTotal = -2
	if local := s.number("local.retention."+unit, sameAsTotal); isTiered && local != sameAsTotal {
		return local
	}
	return s.number("retention."+unit, -1)
}

// roomToGrow returns how many more bytes retention lets topics take at most, if any of them may be
// the one that grows at a rate. Topics with under a hundredth of the sum do not count.
func (f *clusterFacts) roomToGrow(id int32, topics []topicUsage, sum int64, rate float64) (room float64) {
	for _, u := range topics {
		if u.bytes <= sum/100 {
			break
		}
		if protocol.IsAlias(u.topic) {
			continue
		}
		settings, limit := f.topics[u.topic], math.Inf(1)
		if !strings.Contains(settings["cleanup.policy"], "delete") {
			return limit
		}
		isTiered := f.uploads(u.topic, id)
		if isTiered && StoreTrouble(f.nodes[id].store()) != "" { // only uploaded records leave the disk
			return limit
		}
		// Retention deletes whole segments, so each replica keeps one more.
		segments := float64(u.replicas) * float64(settings.segmentBytesOn(f.nodes[id].disk()))
		if bytes := settings.diskRetention("bytes", isTiered); bytes >= 0 {
			limit = float64(u.replicas)*float64(bytes) + segments
		}
		if ms := settings.diskRetention("ms", isTiered); ms >= 0 && (isTiered || f.holdOn(u.topic) == nil) {
			segments = min(segments, rate*float64(settings.number("segment.ms", math.MaxInt64))/1000)
			limit = min(limit, rate*float64(ms)/1000+segments)
		}
		room += max(0, limit-float64(u.bytes))
	}
	return room
}
