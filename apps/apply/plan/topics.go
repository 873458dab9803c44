package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/internal/client/declare"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// jobSettings are implied for the topic of a queue.
var jobSettings = map[string]string{cleanupPolicy: "delete"}

func (p *planner) planTopics() {
	queueOf := map[string]manifest.Queue{}
	for _, q := range p.files.Queues {
		p.planTopic(q.Topic, jobSettings)
		queueOf[p.lettersOf(q)] = q
	}
	for _, t := range p.files.Topics {
		if q, hasLetters := queueOf[t.Name]; hasLetters {
			p.planTopic(t, p.letterSettings(q))
		} else {
			p.planTopic(t, nil)
		}
	}
	for _, name := range keys(queueOf) {
		// A new queue creates its dead-letter topic itself.
		q := queueOf[name]
		_, exists := p.state.Topics[name]
		if !exists && !p.topics[name] && declare.IsQueue(p.state.Groups[q.Name].Own) && !p.isCopy(q.Name) {
			p.planTopic(manifest.Topic{Place: q.Place, Name: name, Partitions: 1, Replicas: q.Replicas},
				p.letterSettings(q))
		}
		if exists && !p.topics[name] && name == "dlq."+q.Name { // another may be shared
			p.resetLetters(q.Place, name)
		}
		p.topics[name] = true
	}
	p.checkCollisions()
}

// letterDrift compares only the settings with which a queue creates its dead-letter topic.
func letterDrift(t TopicState) (Overrides, []Detail) {
	return wanted{setting.OfTopic, nil, declare.LetterSettings(), func(string) bool { return true }}.diff(t.Settings)
}

// resetLetters restores the settings of a dead-letter topic that the files do not list.
func (p *planner) resetLetters(at manifest.Place, name string) {
	has := p.state.Topics[name]
	switch change, details := letterDrift(has); {
	case p.isCopy(name) || matches(p.Prune.excluded, Topic, name):
	case has.Err != nil:
		p.Warn(at, "topic %s is not compared: %v", name, has.Err)
	case len(change) > 0 && isTrue(has.Own[takesLetters]):
		p.add(Change{Action: Update, Kind: Topic, Name: name, Phase: AlterTopics, Place: at,
			Details: details, Step: change})
	}
}

func (p *planner) isCopy(topic string) bool { return p.state.Topics[topic].Mirror != "" }

// letterSettings returns those that are implied for the dead-letter topic of a queue.
func (p *planner) letterSettings(q manifest.Queue) map[string]string {
	all := declare.LetterSettings()
	if _, exists := p.state.Topics[p.lettersOf(q)]; !exists {
		usual, _ := setting.Lookup(setting.OfTopic, messageBytes)
		size := cmp.Or(q.Config[messageBytes].Value, p.state.Topics[q.Name].inForce(messageBytes), usual.Default)
		all[messageBytes] = fmt.Sprint(declare.LetterBytes(number(size)))
	}
	return all
}

func (p *planner) planTopic(t manifest.Topic, implied map[string]string) {
	p.topics[t.Name] = true
	has, exists := p.state.Topics[t.Name]
	want := wanted{setting.OfTopic, t.Config.Values(), implied, has.keeps}
	switch {
	case has.IsInternal || protocol.StateOf(t.Name) != "":
		p.Warn(t.Place, "topic %s is skipped: the cluster manages it", t.Name)
	case has.Mirror != "":
		p.Warn(t.Place, "topic %s is skipped: it is a read-only copy of the mirror %s", t.Name, has.Mirror)
	case has.Err != nil:
		p.Refuse(t.Place, "topic %s: %v", t.Name, has.Err)
	case !exists:
		var details []Detail
		if t.Partitions > 0 {
			details = append(details, Detail{"partitions", nil, new(fmt.Sprint(t.Partitions))})
		}
		if t.Replicas > 0 {
			details = append(details, Detail{"replicas", nil, new(fmt.Sprint(t.Replicas))})
		}
		warning := setting.MinInSyncWarning(t.Name, t.Replicas, t.Config["min.insync.replicas"].Value)
		if warning != "" {
			p.Warn(t.Place, "%s", warning)
		}
		p.add(Change{Action: Create, Kind: Topic, Name: t.Name, Phase: CreateTopics, Place: t.Place, Settings: t.Config,
			Details: append(details, detailsOf(want.named)...),
			Step:    NewTopic{t.Partitions, t.Replicas, want.all(), t.ReplicasPlace}})
	default:
		p.planSize(t, has)
		if change, details := want.diff(has.Settings); len(change) > 0 {
			p.add(Change{Action: Update, Kind: Topic, Name: t.Name, Phase: AlterTopics, Place: t.Place,
				Settings: t.Config, Details: details, Step: change, Risk: topicRisk(has.Settings, change)})
		}
	}
}

func (p *planner) planSize(t manifest.Topic, has TopicState) {
	p.planReplicas(t, has)
	switch at := cmp.Or(t.PartitionsPlace, t.Place); {
	case t.Partitions > has.Partitions:
		p.add(Change{Action: Update, Kind: Topic, Name: t.Name, Phase: AddPartitions, Place: at,
			Details: []Detail{{"partitions", new(fmt.Sprint(has.Partitions)), new(fmt.Sprint(t.Partitions))}},
			Step:    NewTopic{Partitions: t.Partitions}})
		p.Warn(at, "topic %s: with more partitions, new records of a key can go to another partition", t.Name)
	case t.Partitions > 0 && t.Partitions < has.Partitions:
		p.Refuse(at, "topic %s has %d partitions, and none can be removed: write %[2]d, or use a new topic",
			t.Name, has.Partitions)
	}
}

// checkCollisions finds new topics that brokers accept one by one, but not together.
func (p *planner) checkCollisions() {
	seen := map[string]string{}
	for _, c := range p.Changes {
		key := strings.ReplaceAll(c.Name, ".", "_")
		if other := seen[key]; other != "" && c.Phase == CreateTopics {
			p.Refuse(c.Place, "topic %s collides with %s: brokers do not tell '.' from '_'", c.Name, other)
		}
		seen[key] = c.Name
	}
}

func (p *planner) pruneTopics() {
	if !p.Prune.Concerns(Topic) {
		return
	}
	for _, name := range keys(p.state.Topics) {
		if p.topics[name] || p.deleted[name] || !p.Prune.Covers(Topic, name) || p.state.isInternal(name) {
			continue
		}
		switch why, owner := p.whyUndeletable(name), p.ownerOf(name); {
		case why != "":
			p.keep(Topic, name, why)
		case declare.IsQueue(p.state.Groups[name].Own):
			p.keep(Topic, name, "it belongs to a queue; --scope queue:"+name+" deletes both")
		case owner != "" && !p.Prune.hasExactly(Topic, name):
			p.keep(Topic, name, "it seems to belong to "+owner+"; --scope topic:"+name+" deletes it")
		case p.doubtAbout(name) != "" && !p.Prune.hasExactly(Topic, name) && !p.state.Topics[name].IsUndeletable:
			p.differ(manifest.Place{}, "topic %s is not pruned: %s; --scope topic:%[1]s deletes it",
				name, p.doubtAbout(name))
		default:
			p.warnOfUnchecked(name)
			p.deleteTopic(name)
		}
	}
}

// warnOfUnchecked names the checks that a pruned topic has not had.
func (p *planner) warnOfUnchecked(name string) {
	if p.state.Samples[name].IsForbidden {
		p.Warn(manifest.Place{}, "topic %s is not searched for dead letters: the user lacks the right READ", name)
	}
	if p.unchecked != "" && !p.Prune.hasExactly(Topic, name) {
		p.Warn(manifest.Place{}, "topic %s is pruned although a connector may use it: %s", name, p.unchecked)
	}
}

func (p *planner) deleteTopic(name string) {
	if p.state.Topics[name].IsUndeletable {
		p.Refuse(manifest.Place{}, "topic %s cannot be pruned without the right DELETE: add an ACL, or --exclude", name)
	}
	p.deleted[name] = true
	p.add(Change{Action: Delete, Kind: Topic, Name: name, Phase: DeleteTopics, Risk: "All its records are deleted."})
}

// whyUndeletable returns the reason for which no scope deletes a topic; empty if there is none.
func (p *planner) whyUndeletable(name string) string {
	switch t := p.state.Topics[name]; {
	case t.Err != nil:
		return t.Err.Error()
	case protocol.IsProtected(t.Own):
		return "it has deletion.protection=true"
	case t.Mirror != "":
		return "it is a copy of the mirror " + t.Mirror
	}
	return ""
}

func hasSuffix(name string, suffixes ...string) bool {
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

func (s *State) isInternal(topic string) bool {
	return s.Topics[topic].IsInternal || protocol.StateOf(topic) != "" || strings.HasPrefix(topic, "__")
}
