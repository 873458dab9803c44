package setting

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Values are a broker's static settings, as given at its start. They do not change.
type Values struct{ values map[string]string }

// NewValues returns a copy of the given settings.
func NewValues(given map[string]string) Values { return Values{maps.Clone(given)} }

// Get returns a value; ok is false if it was not given.
func (v Values) Get(name string) (value string, ok bool) {
	value, ok = v.values[name]
	return value, ok
}

// Names lists the names of the given settings in ascending order.
func (v Values) Names() []string { return slices.Sorted(maps.Keys(v.values)) }

// With returns a copy with one more value.
func (v Values) With(name, value string) Values {
	given := maps.Clone(v.values)
	if given == nil {
		given = map[string]string{}
	}
	given[name] = value
	return Values{given}
}

// Source is where a value comes from, numbered as in Kafka's DescribeConfigs (config_source, S106).
type Source int8

// The sources.
const (
	FromTopic        Source = 1
	FromBroker       Source = 2 // set dynamically for one broker
	FromAllBrokers   Source = 3 // set dynamically for all brokers
	FromStaticConfig Source = 4 // given when the broker started
	FromDefault      Source = 5 // the default
	FromLogger       Source = 6
	FromMetrics      Source = 7
	FromGroup        Source = 8
)

// Layers are a broker's configuration, strongest first: set dynamically for this broker, set
// dynamically for all brokers, given at the start. The table's defaults come last. The maps must
// not change.
type Layers struct {
	Broker, Cluster map[string]string
	Static          Values
	// Replicated replaces some of the table's defaults by replicatedDefaults.
	Replicated bool
}

// WithOverrides returns the layers with other dynamic settings of a broker, or of all brokers if
// its name is empty.
func (l Layers) WithOverrides(broker string, own map[string]string) Layers {
	l.Broker = own
	if broker == "" {
		l.Broker = nil
		l.Cluster = own
	}
	return l
}

// Resolved is a setting's effective value, with where it comes from.
type Resolved struct {
	*Setting
	Value  *string // nil: null
	Source Source
	// Origins lists every layer that has a value, strongest first; the first one is effective.
	// Values are in the units of the synonym that they were set by.
	Origins []Origin
	// ReadOnly: it cannot change while the broker runs.
	ReadOnly bool
}

// Origin is one layer's value of a setting or of a synonym of it.
type Origin struct {
	Name   string
	Value  string
	Source Source
	factor int64
}

// Resolve returns a setting's effective value. own are the overrides of the topic, group or
// subscription; nil for a broker's setting.
func (l Layers) Resolve(s *Setting, own map[string]string) Resolved {
	r := Resolved{Setting: s, Source: FromDefault, ReadOnly: s.Scope == OfBroker && s.Dynamic == ReadOnly}
	if v, ok := own[s.Name]; ok && s.Scope != OfBroker {
		r.Origins = append(r.Origins, Origin{Name: s.Name, Value: v, Source: overrideSource[s.Scope]})
	}
	r.Origins = slices.AppendSeq(r.Origins, l.origins(s))
	if len(r.Origins) > 0 {
		v := s.Normalize(r.Origins[0].scaled())
		r.Value = &v
		r.Source = r.Origins[0].Source
	} else if !s.Null {
		r.Value = &s.Default
	}
	return r
}

var overrideSource = map[Scope]Source{OfTopic: FromTopic, OfGroup: FromGroup, OfMetrics: FromMetrics}

// origins yields the values of a setting and its synonyms in the broker's layers and the table, the
// effective one first.
func (l Layers) origins(s *Setting) iter.Seq[Origin] {
	return func(yield func(Origin) bool) {
		for _, source := range [...]Source{FromBroker, FromAllBrokers, FromStaticConfig, FromDefault} {
			if s.Scope == OfBroker {
				if v, ok := l.get(source, s.Name); ok && !yield(Origin{Name: s.Name, Value: v, Source: source}) {
					return
				}
			}
			for i := range s.Synonyms {
				n := &s.Synonyms[i]
				if v, ok := l.get(source, n.Name); ok && !yield(Origin{Name: n.Name, Value: v, Source: source, factor: n.Factor}) {
					return
				}
			}
		}
	}
}

// get returns the value of a broker's setting in one layer or in the table.
func (l Layers) get(layer Source, name string) (value string, ok bool) {
	switch layer {
	case FromBroker:
		value, ok = l.Broker[name]
	case FromAllBrokers:
		value, ok = l.Cluster[name]
	case FromStaticConfig:
		value, ok = l.Static.Get(name)
	default:
		return l.defaultOf(name)
	}
	return value, ok
}

func (l Layers) defaultOf(name string) (string, bool) {
	if l.Replicated {
		if value, ok := replicatedDefaults[name]; ok {
			return value, true
		}
	}
	s, ok := Lookup(OfBroker, name)
	if !ok || s.Null {
		return "", false
	}
	return s.Default, true
}

// scaled returns the value in the units of the resolved setting. -1 is unlimited in every unit.
func (o Origin) scaled() string {
	if o.factor <= 1 {
		return o.Value
	}
	n, err := strconv.ParseInt(strings.TrimSpace(o.Value), 10, 64)
	if err != nil || n < 0 {
		return o.Value
	}
	return strconv.FormatInt(n*o.factor, 10)
}

// value returns a setting's effective value as text, empty for null. It is Resolve without the
// other origins. Every produce request needs settings of its topic, so value allocates only if it
// has to convert units.
func (l Layers) value(scope Scope, name string, own map[string]string) string {
	s, ok := Lookup(scope, name)
	if !ok {
		panic(fmt.Sprintf("setting: there is no %s setting %q in the table", scope, name))
	}
	if v, ok := own[name]; ok {
		return strings.TrimSpace(v)
	}
	text := ""
	if !s.Null {
		text = s.Default
	}
	l.origins(s)(func(effective Origin) bool {
		text = effective.scaled()
		return false
	})
	return strings.TrimSpace(text)
}

// Text returns a broker setting's effective value, empty for null. Here and in the methods below,
// the name must be in the table.
func (l Layers) Text(name string) string { return l.value(OfBroker, name, nil) }

// Number returns a broker setting's effective value as an integer, 0 for null.
func (l Layers) Number(name string) int64 { return number(l.Text(name)) }

// Fraction returns a broker setting's effective value as a floating-point number.
func (l Layers) Fraction(name string) float64 { return fraction(l.Text(name)) }

// Bool returns a broker setting's effective value as a boolean.
func (l Layers) Bool(name string) bool { return isTrue(l.Text(name)) }

// Strings returns the elements of a broker setting that is a list.
func (l Layers) Strings(name string) []string { return Elements(l.Text(name)) }

// RackAwareReads reports whether consumers may read from the replica in their rack.
func (l Layers) RackAwareReads() bool {
	return strings.HasSuffix(l.Text("replica.selector.class"), "RackAwareReplicaSelector")
}

// Millis returns a broker setting in milliseconds as a duration. Values that are too large become
// the longest duration, and negative values stay negative.
func (l Layers) Millis(name string) time.Duration { return Duration(l.Number(name)) }

// GroupMillis returns a group's setting in milliseconds as a duration. own are the group's
// overrides.
func (l Layers) GroupMillis(name string, own map[string]string) time.Duration {
	return Duration(number(l.value(OfGroup, name, own)))
}

// Duration converts milliseconds to a duration without overflow.
func Duration(millis int64) time.Duration {
	const longest = int64(1<<63-1) / int64(time.Millisecond)
	return time.Duration(max(min(millis, longest), -longest)) * time.Millisecond
}

// number, isTrue and fraction parse values that Check has accepted. Invalid ones are 0.
func number(v string) int64 {
	n, _ := strconv.ParseInt(v, 10, 64)
	return n
}

func isTrue(v string) bool { return strings.EqualFold(v, "true") }

func fraction(v string) float64 {
	f, _ := strconv.ParseFloat(v, 64)
	return f
}
