package plan

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Destinations returns the topics that a source's records can have after the transforms.
// isComplete is false if a transform can choose further ones from a record's content or time.
func (p *Plan) Destinations(topics []string) (all map[string]bool, isComplete bool) {
	all = map[string]bool{}
	for _, topic := range topics {
		all[topic] = true
	}
	isComplete = true
	for i, name := range p.Config.List("transforms") {
		t, settings := &p.transforms[i], p.Config.Below("transforms."+name+".")
		isBuiltIn := slices.ContainsFunc([]string{"org.apache.kafka.", "io.debezium.", "io.confluent."},
			func(prefix string) bool { return strings.HasPrefix(t.class, prefix) })
		switch class := shortName(t.class); {
		case class == "RegexRouter", settings["topic.regex"] != "":
			predicate := p.Config.Text("predicates." + strings.TrimSpace(settings["predicate"]) + ".type")
			all = t.route(all, strings.Contains(predicate, "TopicNameMatches"))
		case !isBuiltIn, strings.HasSuffix(class, "Router"), strings.HasPrefix(class, "ExtractTopic"),
			settings["route.by.field"] != "":
			isComplete = false
		}
	}
	return all, isComplete
}

// route applies a transform that reads only the topic. Other predicates can go both ways.
func (t *transform) route(topics map[string]bool, hasTopicPredicate bool) map[string]bool {
	routed := map[string]bool{}
	for topic := range topics {
		r := &connect.Record{Topic: topic}
		if t.applies != nil && !hasTopicPredicate {
			routed[topic] = true
		}
		if t.applies == nil || !hasTopicPredicate || t.applies(r) != t.isNegated {
			_, _ = t.apply(r) // a record without a key or value cannot be faulty
		}
		routed[r.Topic] = true
	}
	return routed
}
