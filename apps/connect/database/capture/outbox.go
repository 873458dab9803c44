package capture

import (
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// route is an EventRouter, or another transform that can decide which records reach one.
type route struct {
	isOutboxRouter, unwraps bool
	// failsAtUpdate is set if an update of an outbox is a bad record.
	failsAtUpdate bool
	// isConditional is set if its predicate can leave out change events.
	isConditional, isNegated bool
	// topics is nil unless that predicate is by topic.
	topics *regexp.Regexp
}

func parseRoutes(c connect.Config) (all []route) {
	for _, name := range c.List("transforms") {
		of := func(setting string) string { return strings.TrimSpace(c.Text("transforms." + name + "." + setting)) }
		class, predicate := of("type"), "predicates."+of("predicate")+"."
		r := route{
			isOutboxRouter: strings.HasSuffix(class, "EventRouter"),
			unwraps: strings.HasSuffix(class, "ExtractNewRecordState") ||
				strings.HasSuffix(class, "UnwrapFromEnvelope"),
			failsAtUpdate: strings.EqualFold(of("table.op.invalid.behavior"), "fatal") ||
				strings.EqualFold(of("debezium.op.invalid.behavior"), "fatal"),
			isConditional: of("predicate") != "",
			isNegated:     strings.EqualFold(of("negate"), "true"),
		}
		switch kind := strings.TrimSpace(c.Text(predicate + "type")); {
		case strings.HasSuffix(kind, "TopicNameMatches"):
			// A pattern that only Java understands stays nil, and shows nothing.
			r.topics, _ = regexp.Compile("^(?:" + strings.TrimSpace(c.Text(predicate+"pattern")) + ")$")
		case strings.HasSuffix(kind, "RecordIsTombstone") && r.isNegated:
			r.isConditional = false
		}
		if r.unwraps || strings.Contains(class, "Router") || strings.Contains(class, "ExtractTopic") {
			all = append(all, r)
		}
	}
	return all
}

// RoutesOutbox reports whether the transforms have an EventRouter.
func (o *Options) RoutesOutbox() bool {
	return slices.ContainsFunc(o.routes, func(r route) bool { return r.isOutboxRouter })
}

// FailsAtOutboxUpdate reports whether an EventRouter has to see the updates of its table.
func (o *Options) FailsAtOutboxUpdate() bool {
	return slices.ContainsFunc(o.routes, func(r route) bool { return r.failsAtUpdate })
}

// IsOutbox reports whether an EventRouter certainly gets a table's change events. The empty name
// stands for all tables.
func (o *Options) IsOutbox(table string) bool {
	schema, name, hasOwnTopic := strings.Cut(table, ".")
	for _, r := range o.routes {
		isByTopic := r.topics != nil && hasOwnTopic
		switch {
		case isByTopic && r.topics.MatchString(o.TopicName(o.Prefix, schema, name)) == r.isNegated:
		case r.unwraps:
			return false
		case r.isOutboxRouter && (isByTopic || !r.isConditional):
			return true
		default:
			hasOwnTopic = false
		}
	}
	return false
}
