package iceberg

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// router finds the tables of records.
type router struct {
	options *options
	// known has the tables by topic, or by the value of the route field.
	known map[string][]string
}

func (x *router) route(r *connect.Record) ([]string, error) {
	const knownMax, keyBytesMax = 10_000, 256
	o, key := x.options, r.Topic
	if o.routePath != nil {
		switch value := fieldAt(r.Value, o.routePath).Value.(type) {
		case nil:
			return nil, nil
		case string:
			key = value
		default:
			key = fmt.Sprint(value)
		}
	}
	if names, isKnown := x.known[key]; isKnown {
		return names, nil
	}
	names, err := x.find(key)
	if err == nil && len(x.known) < knownMax && len(key) <= keyBytesMax {
		x.known[strings.Clone(key)] = names
	}
	return names, err
}

func (x *router) find(key string) (names []string, err error) {
	o := x.options
	for _, name := range o.tables {
		if pattern := o.routes[name]; o.routePath == nil || (pattern != nil && pattern.MatchString(key)) {
			names = append(names, name)
		}
	}
	if o.tables != nil {
		return names, nil
	}
	name := o.topicTable(key)
	if o.isDynamic {
		name = o.qualify(strings.Clone(strings.ToLower(strings.TrimSpace(key))))
	}
	if _, err := catalog.ParseName(name); err != nil {
		return nil, misfit{err}
	}
	return []string{name}, nil
}

// deletesAlone reports whether a tombstone without a route is the only request to delete a row. The
// tombstone of a change event follows a delete, which has the field source.
func (o *options) deletesAlone(r *connect.Record) bool {
	upserts := o.alwaysUpserts("") || slices.ContainsFunc(o.tables, o.alwaysUpserts)
	routesEvents := len(o.routePath) > 1 && o.routePath[0] == "source"
	return upserts && !routesEvents && o.operationPath == nil && !cdc.IsCaptured(r.Headers)
}

// skipUnrouted handles a change that has no table.
func (s *session) skipUnrouted(c *change) error {
	o := s.options
	switch field := o.config.Text(routeSetting); {
	case c.op != opTombstone:
		return s.skip(c.record, field, "the route field is missing, or matches no table", "")
	case !o.movesRows && o.deletesAlone(c.record):
		return s.skip(c.record, field, "a tombstone lacks the route field, so its row would stay",
			"set "+moveSetting+"=true if no two tables share a key, or delete with "+operationSetting)
	}
	return s.status.noteSkipped(c.record)
}

// checkTopics refuses topics that would share a table only because characters are replaced.
func (o *options) checkTopics(topics map[string]int32) error {
	owners := map[string]string{}
	for topic := range topics {
		name := o.topicTable(topic)
		if other := owners[name]; other != "" && o.followsTopics() && o.config.Text("transforms") == "" {
			return fmt.Errorf("the topics %s and %s would share the table %s: rename one with RegexRouter", other, topic, name)
		}
		owners[name] = topic
	}
	return nil
}
