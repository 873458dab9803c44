package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/client/topicuse"
)

// findOwners collects the topics that connectors and groups name, now or in the files.
func (p *planner) findOwners() {
	p.owners = map[string]string{}
	for _, name := range keys(p.state.Groups) {
		p.owners[p.state.Groups[name].Own[topicuse.DeadLetterSetting]] = "the group " + name
	}
	for _, g := range p.files.Groups {
		p.owners[g.Config[topicuse.DeadLetterSetting].Value] = "the group " + g.Name
	}
	for _, name := range keys(p.state.Connectors) {
		if !p.prunesConnector(name) {
			p.addOwner(name, p.state.Connectors[name])
		}
	}
	stored := p.state.Stored
	for _, group := range keys(stored.ByGroup) {
		for _, name := range keys(stored.ByGroup[group]) {
			p.addOwner(name, stored.ByGroup[group][name])
		}
	}
	if stored.Err != nil {
		p.unchecked = fmt.Sprintf("the connectors cannot be read (%v): add --connect", stored.Err)
	}
}

func (p *planner) addOwner(name string, c ConnectorState) {
	doubt := &p.unchecked
	if c.Wanted != nil {
		doubt = &p.ownersDoubt
	}
	for _, settings := range []map[string]string{c.Stored, c.Wanted} {
		named, unresolved := topicuse.OfConnector(name, settings)
		for _, topic := range append(named, c.Topics...) {
			p.owners[topic] = "the connector " + name
		}
		if unresolved != "" {
			*doubt = fmt.Sprintf("only the worker knows the %s of the connector %s", unresolved, name)
		}
	}
	if c.HidesTopics {
		*doubt = "the worker does not report the topics of the connector " + name
	}
}

// ownerOf returns the program that seems to have created a topic for itself; empty for none.
func (p *planner) ownerOf(name string) string {
	t := p.state.Topics[name]
	letters, hasLetters := p.state.Topics["dlq."+name]
	hasLetters = hasLetters && (len(letters.All) == 0 || isTrue(letters.Own[takesLetters]))
	switch {
	case isTrue(t.Own[takesLetters]):
		return "a queue, as its dead-letter topic"
	case p.owners[name] != "":
		return p.owners[name]
	case hasLetters || p.state.Groups[name].IsShareGroup: // the group's settings may be hidden
		return "a queue"
	case t.isNATSOwned():
		return "a JetStream stream"
	case p.state.isOfWorkers(name), t.isCompacted() && hasSuffix(name, "offsets", "configs"):
		return "Connect's workers"
	case p.state.Samples[name].HasDeadLetters:
		return string(topicuse.DeadLetters)
	}
	return string(topicuse.OfName(name))
}

// doubtAbout returns why a topic may have an owner that could not be read; empty if it has none.
func (p *planner) doubtAbout(name string) string {
	if err := p.state.Groups[name].Err; err != nil {
		return fmt.Sprintf("it may belong to a queue, and the group %s cannot be checked: %v", name, err)
	}
	if err := p.state.Samples[name].Err; err != nil {
		return fmt.Sprintf("it may have dead letters, and cannot be read: %v", err)
	}
	return p.ownersDoubt
}

// WorkerTopics returns the topics that are named like those of Connect's workers.
func (s *State) WorkerTopics() []string {
	return slices.DeleteFunc(keys(s.Topics), func(name string) bool { return !s.isNamedLikeWorkers(name) })
}

func (s *State) isOfWorkers(topic string) bool {
	return s.isNamedLikeWorkers(topic) && s.Topics[topic].isCompacted()
}

// isNamedLikeWorkers recognizes the three topics of Connect's workers by each other.
func (s *State) isNamedLikeWorkers(topic string) bool {
	group, found, isOne := topic[:strings.LastIndexAny(topic, "-_.")+1], 0, false
	for _, end := range []string{"config", "configs", "offset", "offsets", "status", "statuses"} {
		if _, exists := s.Topics[group+end]; exists {
			found++
			isOne = isOne || group+end == topic
		}
	}
	return isOne && found >= 3
}
