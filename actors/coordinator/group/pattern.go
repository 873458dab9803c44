package group

import (
	"regexp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// pattern is a regular expression that members subscribe by, with the topics that it matched when
// topics last changed (S84). It has RE2's syntax and must match the whole name.
type pattern struct {
	regex           *regexp.Regexp // nil: it comes from the log and is not valid here
	topics          []string       // ascending
	metadataVersion int64          // of the metadata that topics is from
	resolvedAt      int64          // milliseconds
	// matches are all topics that match, ascending. topics has only the ones that a subscriber may
	// know. It is not stored.
	matches []string
}

// sight is what a member may know of the topics that its pattern matches. It is not stored.
type sight struct {
	// isKnown is false until the member's first heartbeat after a replay.
	isKnown bool
	// visible and rights are from the last heartbeat. visible is nil without access control.
	visible func(topic string) bool
	rights  any
	// hidden are the matches that are never assigned to the member, ascending.
	hidden []string
}

// decide finds the hidden ones among a pattern's matches. Its decisions about decided stay.
func (s *sight) decide(matches, decided []string) {
	var hidden []string
	for i := 0; s.visible != nil && i < len(matches); i++ {
		_, isDecided := slices.BinarySearch(decided, matches[i])
		if (isDecided && s.hides(matches[i])) || (!isDecided && !s.visible(matches[i])) {
			hidden = append(hidden, matches[i])
		}
	}
	s.hidden = hidden
}

func (s *sight) hides(topic string) bool {
	_, found := slices.BinarySearch(s.hidden, topic)
	return found
}

func compilePattern(text string) (*regexp.Regexp, error) {
	// parentheses must not turn an invalid expression into a valid one
	if _, err := regexp.Compile(text); err != nil {
		return nil, err
	}
	return regexp.Compile(`^(?:` + text + `)$`)
}

// literalPrefix returns what all names that a pattern matches begin with.
func literalPrefix(text string) (prefix string) {
	if regex, err := regexp.Compile(text); err == nil {
		prefix, _ = regex.LiteralPrefix()
	}
	return prefix
}

// matchesAfter returns the matches after a change of some topics, if the pattern matches any of
// their names. It looks at no other topic.
func (p *pattern) matchesAfter(c ClusterMetadata, changed []string) (matches []string, isAffected bool) {
	affected := map[string]bool{}
	for _, name := range changed {
		if p.regex != nil && p.regex.MatchString(name) {
			affected[name] = true
		}
	}
	if len(affected) == 0 {
		return nil, false
	}
	matches = slices.DeleteFunc(slices.Clone(p.matches), func(name string) bool { return affected[name] })
	for name := range affected {
		if _, exists := c.Topic(name); exists {
			matches = append(matches, name)
		}
	}
	slices.Sort(matches)
	return matches, true
}

// sortedPatterns returns the patterns that members subscribe by, ascending.
func (k *consumerGroup) sortedPatterns() []string {
	texts := make([]string, 0, len(k.patterns))
	for text := range k.patterns {
		texts = append(texts, text)
	}
	slices.Sort(texts)
	return texts
}

// takeRights takes over the rights in a member's heartbeat, and reports whether that changes which
// matches of its pattern the member may know.
func (k *consumerGroup) takeRights(c *consumerMember, m *message.ConsumerGroupHeartbeat, hasNewPattern bool) bool {
	was := c.sight
	c.sight = sight{isKnown: true, visible: m.Visible, rights: m.Rights, hidden: was.hidden}
	p := k.patterns[c.pattern]
	if p == nil || (was.isKnown && was.rights == m.Rights && !hasNewPattern) {
		return false
	}
	c.sight.decide(p.matches, nil)
	return !was.isKnown || !slices.Equal(was.hidden, c.sight.hidden)
}

// followRights assigns again if a member's new rights change its topics. was is the member before.
func (g *Groups) followRights(now time.Time, o *Group, c, was *consumerMember) {
	before := o.consumerGroup.topicsOfMember(was)
	g.selectTopics(now, o, c.pattern)
	if !slices.Equal(before, o.consumerGroup.topicsOfMember(c)) {
		g.reassign(now, o)
	}
}

// resolvePattern finds the topics that a pattern matches now, and writes a record if they have
// changed.
func (g *Groups) resolvePattern(now time.Time, o *Group, text string) {
	p := o.consumerGroup.patterns[text]
	if p == nil {
		p = &pattern{}
		o.consumerGroup.patterns[text] = p
	}
	if p.regex == nil {
		p.regex, _ = compilePattern(text)
	}
	var matches []string
	for name := range g.cluster.TopicNames(literalPrefix(text)) {
		if p.regex != nil && p.regex.MatchString(name) {
			matches = append(matches, name)
		}
	}
	g.setMatches(now, o, text, matches)
}

// setMatches replaces the matches of a pattern, and decides which members may know the new ones.
func (g *Groups) setMatches(now time.Time, o *Group, text string, matches []string) {
	p := o.consumerGroup.patterns[text]
	decided := p.matches
	p.matches = matches
	for _, c := range o.consumerGroup.members {
		if c.pattern == text {
			c.sight.decide(p.matches, decided)
		}
	}
	g.selectTopics(now, o, text)
}

// selectTopics keeps the matches of a pattern that any subscriber may know. One whose rights are
// unknown keeps the topics that were selected, and adds none.
func (g *Groups) selectTopics(now time.Time, o *Group, text string) {
	k := o.consumerGroup
	p := k.patterns[text]
	var found []string
	for _, name := range p.matches {
		_, wasSelected := slices.BinarySearch(p.topics, name)
		maySee := func(c *consumerMember) bool {
			return c.pattern == text && !c.sight.hides(name) && (wasSelected || c.sight.isKnown)
		}
		if slices.ContainsFunc(k.members, maySee) {
			found = append(found, name)
		}
	}
	if p.resolvedAt != 0 && slices.Equal(found, p.topics) {
		return
	}
	p.topics = found
	p.metadataVersion = g.cluster.Version()
	p.resolvedAt = now.UnixMilli()
	g.addRecord(patternRecord(o.name, text, p))
}

// prunePattern removes a pattern that has no subscribers any more.
func (g *Groups) prunePattern(o *Group, text string) {
	k := o.consumerGroup
	if k.patterns[text] == nil || slices.ContainsFunc(k.members, func(c *consumerMember) bool { return c.pattern == text }) {
		return
	}
	delete(k.patterns, text)
	g.addRecord(patternRecord(o.name, text, nil))
}
