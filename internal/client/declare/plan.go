package declare

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const (
	letterTopicSetting  = "errors.deadletterqueue.topic.name"
	takesLettersSetting = "errors.deadletterqueue.group.enable"
	// letterHeaderBytes is the room for the headers that a dead letter adds to its job.
	letterHeaderBytes = 64 << 10
)

// settings has values by name.
type settings map[string]string

func (s settings) names() []string { return slices.Sorted(maps.Keys(s)) }

// number returns 0 for a setting that is missing.
func (s settings) number(name string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(s[name]), 10, 64)
	return n
}

// is reports whether a setting has a value, in any spelling of booleans and lists.
func (s settings) is(name, value string) bool {
	has, found := s[name]
	return found && strings.EqualFold(strings.ReplaceAll(has, " ", ""), strings.ReplaceAll(value, " ", ""))
}

func (s settings) String() string {
	var pairs []string
	for _, name := range s.names() {
		pairs = append(pairs, name+"="+s[name])
	}
	return strings.Join(pairs, " ")
}

// topic is one that exists, or is to be created.
type topic struct {
	name       string
	exists     bool
	partitions int32
	replicas   int16
	settings   settings
	id         string
}

func (t topic) isCompacted() bool { return strings.Contains(t.settings["cleanup.policy"], "compact") }

// alteration changes the settings of a group or a topic, all at once.
type alteration struct {
	kind  kmsg.ConfigResourceType
	name  string
	set   settings
	unset []string
}

// plan has the steps that complete a queue.
type plan struct {
	Result
	// topic and letters are nil unless they are to be created.
	topic, letters *topic
	settings       alteration
	subscribes     bool
	// unapplied are the settings in Differences. They are only validated.
	unapplied []alteration
}

func (s Spec) check(name string) error {
	switch {
	case name == "":
		return refuse(kerr.InvalidTopicException, "the name of the queue is empty")
	case strings.HasPrefix(name, "__") || protocol.StateOf(name) != "":
		return refuse(kerr.InvalidTopicException, "the name %s is reserved for internal topics", name)
	case s.Partitions < 0:
		return refuse(kerr.InvalidPartitions, "a queue cannot have %d partitions", s.Partitions)
	case s.Replicas < 0:
		return refuse(kerr.InvalidReplicationFactor, "a queue cannot have %d replicas", s.Replicas)
	case settings(s.Settings).is(letterTopicSetting, "") || s.Settings[letterTopicSetting] == name:
		return refuse(kerr.InvalidConfig, "%s must name a topic other than the queue's own", letterTopicSetting)
	}
	for _, setting := range settings(s.Settings).names() {
		if !strings.HasPrefix(setting, "share.") && !strings.HasPrefix(setting, "errors.deadletterqueue.") {
			return refuse(kerr.InvalidConfig, "%s is not a setting of a share group", setting)
		}
	}
	return nil
}

// newTopic returns the topic for the jobs. It does not inherit compaction, which needs keys.
func (s Spec) newTopic(name string) *topic {
	t := &topic{name: name, partitions: s.Partitions, replicas: s.Replicas,
		settings: settings{"cleanup.policy": "delete"}}
	maps.Copy(t.settings, s.TopicSettings)
	return t
}

func newPlan(f *facts, spec Spec) (*plan, error) {
	name := f.topic.name
	p := &plan{Result: Result{Name: name, DeadLetterTopic: f.letters.name}, subscribes: !f.isSubscribed()}
	if p.subscribes && len(f.reads) > 0 && !f.isConfigured() {
		return nil, refuse(kerr.InvalidGroupID, "the share group %s exists and reads %s: "+
			"choose another name, or change its settings with 'troupe config set group'", name, text.List(f.reads))
	}
	p.addTopic(f, spec)
	if err := p.addLetters(f); err != nil {
		return nil, err
	}
	p.addSettings(f, spec.Settings)
	p.addSubscription(f)
	return p, p.checkFinished(f)
}

// addSubscription leaves it to the first worker if the settings ask to skip records.
func (p *plan) addSubscription(f *facts) {
	const reset = "share.auto.offset.reset"
	if start := cmp.Or(p.settings.set[reset], f.inForce[reset]); f.records > 0 && start != "earliest" {
		addLine(&p.Warnings, "with %s=%s the queue begins when its first worker does", reset, start)
		p.subscribes = false
	}
	if p.subscribes {
		addLine(&p.Changes, "subscribe the share group %s to the topic", p.Name)
	}
	if p.subscribes && f.records > 0 {
		addLine(&p.Warnings, "the topic %s already has %s. Each runs as a job, even if an earlier queue finished it. "+
			"To skip them, run 'troupe queue reset %[1]s --topic %[1]s --to end' before workers start",
			p.Name, text.Plural(f.records, "record"))
	}
}

func addLine(lines *[]string, format string, values ...any) {
	*lines = append(*lines, fmt.Sprintf(format, values...))
}

func (p *plan) addTopic(f *facts, spec Spec) {
	t := f.topic
	partitions, replicas := text.Plural(t.partitions, "partition"), text.Plural(t.replicas, "replica")
	if !t.exists {
		p.topic = spec.newTopic(t.name)
		addLine(&p.Changes, "create the topic %s with %s and %s", t.name, partitions, replicas)
		return
	}
	if spec.Partitions != 0 && spec.Partitions != t.partitions {
		addLine(&p.Differences, "the topic has %s, not %d", partitions, spec.Partitions)
	}
	if spec.Replicas != 0 && spec.Replicas != t.replicas {
		addLine(&p.Differences, "the topic has %s, not %d", replicas, spec.Replicas)
	}
	p.compare(kmsg.ConfigResourceTypeTopic, t.settings, spec.TopicSettings)
}

// compare notes the wanted settings that the group or the topic lacks.
func (p *plan) compare(kind kmsg.ConfigResourceType, has, wanted settings) {
	others := settings{}
	for _, name := range wanted.names() {
		if !has.is(name, wanted[name]) {
			others[name] = wanted[name]
			addLine(&p.Differences, "the %s has %s=%s, not %s", nouns[kind], name, has[name], wanted[name])
		}
	}
	p.unapplied = append(p.unapplied, alteration{kind: kind, name: p.Name, set: others})
}

// LetterSettings returns those of a new dead-letter topic, without max.message.bytes.
func LetterSettings() map[string]string {
	return settings{
		takesLettersSetting: "true", "cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
}

// LetterBytes returns the max.message.bytes of a dead-letter topic for that of its queue.
func LetterBytes(jobBytes int64) int64 { return min(jobBytes+letterHeaderBytes, math.MaxInt32) }

// GroupDefaults returns the settings that a new queue has unless others are wanted.
func GroupDefaults(letters string, wanted map[string]string) map[string]string {
	return (&facts{letters: topic{name: letters}}).defaults(wanted)
}

// addLetters never changes a topic that exists, since it may have other users.
func (p *plan) addLetters(f *facts) error {
	t, room := f.letters, LetterBytes(f.topic.settings.number("max.message.bytes"))
	switch {
	case t.name == "" && f.inForce[letterTopicSetting] != "": // the broker creates it
	case t.name == "":
		addLine(&p.Warnings, "the group has no %s, so it drops jobs that fail", letterTopicSetting)
	case !t.exists:
		p.letters = &topic{name: t.name, partitions: 1, replicas: f.topic.replicas, settings: LetterSettings()}
		p.letters.settings["max.message.bytes"] = fmt.Sprint(room)
		addLine(&p.Changes, "create the dead-letter topic %s, whose letters never expire", t.name)
	case f.isConfigured():
	case !t.settings.is(takesLettersSetting, "true") || t.isCompacted():
		return refuse(kerr.InvalidConfig, "the topic %s exists and cannot take dead letters: "+
			"give it %s=true and cleanup.policy=delete, or name another in %s",
			t.name, takesLettersSetting, letterTopicSetting)
	default:
		if millis := t.settings.number("retention.ms"); millis >= 0 {
			addLine(&p.Warnings, "the topic %s deletes dead letters after %s: give it retention.ms=-1 to keep them",
				t.name, text.MillisInWords(millis))
		}
		if bytes := t.settings.number("retention.bytes"); bytes > 0 {
			addLine(&p.Warnings, "the topic %s deletes dead letters beyond %s: give it retention.bytes=-1 to keep them",
				t.name, text.Bytes(bytes))
		}
		if t.settings.number("max.message.bytes") < room {
			addLine(&p.Warnings, "the topic %s has no room for the largest jobs: give it max.message.bytes=%d",
				t.name, room)
		}
	}
	return nil
}

// addSettings keeps the values of a group that exists. Those of a group that does not, such as a
// deleted one, give way to the wanted ones.
func (p *plan) addSettings(f *facts, wanted settings) {
	const kind = kmsg.ConfigResourceTypeGroupConfig
	p.settings = alteration{kind: kind, name: p.Name}
	if f.own[protocol.QueueFinishedTopic] != "" {
		p.removeLeftover(protocol.QueueFinishedTopic)
	}
	if f.isConfigured() {
		p.compare(kind, f.inForce, wanted)
		if f.own.is(protocol.QueuePaused, "true") {
			addLine(&p.Warnings, "the queue is paused until you run 'troupe queue resume %s'", p.Name)
		}
		return
	}
	set, kept := f.defaults(wanted), settings{}
	maps.Copy(set, wanted)
	p.settings.set = set
	for _, name := range f.own.names() {
		switch value, isWanted := wanted[name]; {
		case set.is(name, f.own[name]), name == protocol.QueueFinishedTopic:
		case isWanted && !f.groupExists:
			continue
		case isWanted:
			p.compare(kind, f.own, settings{name: value})
		case (name == protocol.QueuePaused || protocol.IsQueueRule04(name, f.own[name])) && !f.groupExists:
			p.removeLeftover(name)
		default:
			kept[name] = f.own[name]
		}
		delete(set, name)
	}
	if len(set) > 0 && f.groupExists {
		addLine(&p.Changes, "add to the settings of the existing share group: %s", set)
	} else if len(set) > 0 {
		addLine(&p.Changes, "configure the share group %s", p.Name)
	}
	if len(kept) > 0 {
		addLine(&p.Warnings, "the group keeps its earlier settings: %s", kept)
	}
}

func (p *plan) removeLeftover(name string) {
	p.settings.unset = append(p.settings.unset, name)
	addLine(&p.Changes, "remove %s, which an earlier group has left", name)
}

// defaults returns the settings of a new queue, such that they change the meaning of no other one.
func (f *facts) defaults(wanted settings) settings {
	const backoff, backoffMax = "share.retry.backoff.ms", "share.retry.backoff.max.ms"
	all := settings(protocol.QueueSettings(f.letters.name))
	all[backoffMax] = fmt.Sprint(max(all.number(backoffMax), cmp.Or(wanted.number(backoff), f.own.number(backoff))))
	if f.groupExists && f.own.number("share.record.ttl.ms") > 0 {
		all[protocol.QueueTTLFrom] = "timestamp"
	}
	return all
}
