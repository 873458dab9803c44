package share

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/share/permit"
)

// Limits of the dead-letter topics that the safeguards imply. A client needs no right to cause one.
const (
	// impliedTopicsMax is the number of dead-letter topics from which on the broker adds none.
	impliedTopicsMax = 1000
	// impliedTopicBytes is the size of one. Its letters do not expire by age.
	impliedTopicBytes = 1 << 30
)

// letterTarget is the partition for the letters of one partition.
type letterTarget struct {
	id       message.PartitionID
	leader   message.NodeID
	bytesMax int
}

// createsLetterTopic reports whether a group's dead-letter topic is missing, and the broker creates
// it.
func (p *partition) createsLetterTopic(s *setting.Share) bool {
	prefix := p.layers.Text(setting.DeadLetterPrefix)
	switch {
	case p.image.Topic(s.DeadLetterTopic) != nil, !strings.HasPrefix(s.DeadLetterTopic, prefix):
		return false
	case !s.Implied.Topic, p.layers.IsSet(setting.DeadLetterAutoCreate):
		return p.layers.Bool(setting.DeadLetterAutoCreate)
	}
	count := 0
	for t := range p.image.TopicsFrom(prefix) {
		if !strings.HasPrefix(t.Name, prefix) {
			break
		}
		if p.image.Config(message.ResourceTopic, t.Name)[setting.DeadLetterTarget] != "" {
			count++
		}
	}
	return count < impliedTopicsMax
}

// newLetterTopic returns a group's dead-letter topic as the broker creates it.
func (p *partition) newLetterTopic(s *setting.Share) message.NewTopic {
	t := message.NewTopic{Name: s.DeadLetterTopic, Partitions: -1, ReplicationFactor: -1,
		Configs: []message.ConfigEntry{{Name: setting.DeadLetterTarget, Value: new("true")}}}
	if !s.Implied.Topic {
		return t
	}
	jobs := p.image.TopicByID(p.id.Topic)
	t.Partitions = 1
	replicas := jobs.Partitions[0].ReplicationFactor()
	if int64(replicas) > p.layers.Number("default.replication.factor") {
		t.ReplicationFactor = int16(replicas)
	}
	const headerBytes, segments = 64 << 10, 8
	letterBytes := min(int64(p.image.TopicConfig(jobs, p.layers).MaxMessageBytes)+headerBytes, math.MaxInt32)
	t.Configs = append(t.Configs, []message.ConfigEntry{
		{Name: "cleanup.policy", Value: new("delete")},
		{Name: "retention.ms", Value: new("-1")},
		{Name: "retention.bytes", Value: new(strconv.Itoa(impliedTopicBytes))},
		{Name: "segment.bytes", Value: new(strconv.FormatInt(max(impliedTopicBytes/segments, letterBytes), 10))},
		{Name: "max.message.bytes", Value: new(strconv.FormatInt(letterBytes, 10))},
	}...)
	return t
}

// letterRefusal returns why the rights allow no letters of a group; empty if they do.
func (p *partition) letterRefusal(g *group) string {
	if s := &g.settings; s.Implied.Topic && permit.IsTaken(p.image, p.layers, s.DeadLetterTopic) {
		return fmt.Sprintf("the topic %s has the dead letters of another group: name one in %s",
			s.DeadLetterTopic, setting.DeadLetterTopic)
	}
	return g.permit.Refusal
}

// withholdsCopies reports whether a group's letters must lack their records. Copies need no check
// here if an author has asked for them, and has named their topic.
func (p *partition) withholdsCopies(s *setting.Share) bool {
	isImplied := s.Implied.Topic || s.Implied.Copies
	return s.CopiesRecords && isImplied && !permit.MayCopy(p.image, p.layers, p.topicName(), s.DeadLetterTopic)
}

// letterTarget returns the partition of a dead-letter topic for this partition, or why it cannot
// take letters.
func (p *partition) letterTarget(name string) (to letterTarget, problem string) {
	if prefix := p.layers.Text(setting.DeadLetterPrefix); !strings.HasPrefix(name, prefix) {
		return to, fmt.Sprintf("the name %s does not begin with %s (%s)", name, prefix, setting.DeadLetterPrefix)
	}
	t := p.image.Topic(name)
	if t == nil {
		return to, fmt.Sprintf("the topic %s does not exist", name)
	}
	index, config := p.id.Index%int32(len(t.Partitions)), p.image.TopicConfig(t, p.layers)
	to = letterTarget{id: t.PartitionID(index), leader: t.Partitions[index].Leader,
		bytesMax: int(config.MaxMessageBytes)}
	switch {
	case !config.TakesDeadLetters:
		problem = fmt.Sprintf("the topic %s lacks %s=true", name, setting.DeadLetterTarget)
	case t.ID == p.id.Topic:
		problem = fmt.Sprintf("the topic %s is the one that the records come from", name)
	case config.CleanupCompact:
		problem = fmt.Sprintf("the topic %s is compacted, which would delete letters", name)
	case config.Schemas.IsOn():
		problem = fmt.Sprintf("the topic %s validates schemas, which dead letters may not fit", name)
	case to.leader == message.NoNode:
		problem = fmt.Sprintf("partition %d of the topic %s has no leader", index, name)
	}
	return to, problem
}
