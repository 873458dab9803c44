package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Stages at which a record can fail, as Kafka Connect names them in dead letters.
const (
	StageKey       = "KEY_CONVERTER"
	StageValue     = "VALUE_CONVERTER"
	StageTransform = "TRANSFORMATION"
	StageProduce   = "KAFKA_PRODUCE"
	StagePoll      = "TASK_POLL"
	StagePut       = "TASK_PUT"
)

// Failure is the error for one record.
type Failure struct {
	Stage, Class string
	Err          error
}

func (f *Failure) Error() string {
	return fmt.Sprintf("%s (%s): %v", shortName(f.Class), f.Stage, f.Err)
}
func (f *Failure) Unwrap() error { return f.Err }

// IsLoss reports whether the record is intact, and only lacks the user's consent to a loss.
func (f *Failure) IsLoss() bool {
	_, is := errors.AsType[*connect.LossError](f.Err)
	return is
}

// StopsTask reports whether the record may not be left out, whatever errors.tolerance allows. That
// holds for an outage, and for a loss in the pipeline, since a skipped record would be a greater
// one. A connector that rejects a record has chosen to do without it.
func (f *Failure) StopsTask() bool {
	return connect.IsUnavailable(f.Err) || (f.IsLoss() && f.Stage != StagePut && f.Stage != StagePoll)
}

// Pipeline is the way of records between a connector and the bytes in topics.
type Pipeline struct {
	key, value converter
	transforms []transform
	// isSync is set with table.sync, whose blocks pass no converter.
	isSync bool
}

type converter struct {
	class string
	connect.Converter
	dropsSchemas bool
	// leavesNullOpen is set where Java would write a default for null without a setting.
	leavesNullOpen bool
}

type transform struct {
	class string
	apply connect.Transform
	// applies is nil without a predicate.
	applies   connect.Predicate
	isNegated bool
}

// Encode transforms and converts a source's record. keep is false if a transform drops it.
func (p *Pipeline) Encode(ctx context.Context, r *connect.Record, out *kgo.Record) (keep bool, failure *Failure) {
	if keep, failure := p.transform(r); !keep {
		return false, failure
	}
	if p.key.dropsSchemas || p.value.dropsSchemas {
		cdc.AddUnits(r, p.value.dropsSchemas)
	}
	var err error
	out.Key, err = p.key.Encode(ctx, r.Topic, r.Key)
	if err != nil {
		return false, &Failure{StageKey, p.key.class, err}
	}
	if block, isBlock := r.Value.Value.(tablesync.Packed); isBlock {
		out.Value = block
	} else {
		out.Value, err = p.value.Encode(ctx, r.Topic, r.Value)
	}
	if err != nil {
		return false, &Failure{StageValue, p.value.class, err}
	}
	out.Topic = r.Topic
	out.Timestamp = r.Time
	out.Headers = nil
	if len(r.Headers) > 0 {
		out.Headers = make([]kgo.RecordHeader, len(r.Headers))
		for i, h := range r.Headers {
			out.Headers[i] = kgo.RecordHeader(h)
		}
	}
	return true, nil
}

// Decode converts and transforms a record for a sink. keep is false if a transform drops it. Of
// the fields of r, only ReplacesDelete is kept.
func (p *Pipeline) Decode(ctx context.Context, in *kgo.Record, r *connect.Record) (keep bool, failure *Failure) {
	*r = connect.Record{Topic: in.Topic, Time: in.Timestamp, Offset: in.Offset, ReplacesDelete: r.ReplacesDelete,
		From: connect.Partition{Topic: in.Topic, Number: in.Partition}}
	if len(in.Headers) > 0 {
		r.Headers = make([]connect.Header, len(in.Headers))
		for i, h := range in.Headers {
			r.Headers[i] = connect.Header(h)
		}
	}
	var err error
	r.Key, err = p.key.Decode(ctx, in.Topic, in.Key, r.Headers)
	if err != nil {
		return false, &Failure{StageKey, p.key.class, err}
	}
	if p.isSync && tablesync.IsBlock(r) {
		r.Value.Value = tablesync.Packed(slices.Clone(in.Value))
		return true, nil
	}
	r.Value, err = p.value.Decode(ctx, in.Topic, in.Value, r.Headers)
	if tablesync.IsBlock(r) {
		err = tablesync.ErrBlock
	}
	if err != nil {
		return false, &Failure{StageValue, p.value.class, err}
	}
	cdc.FollowScrubbed(r)
	return p.transform(r)
}

// MayHideKey reports whether a transform that did not run to its end may have masked the key.
func (p *Pipeline) MayHideKey(f *Failure) bool {
	first := slices.IndexFunc(p.transforms, func(t transform) bool { return t.class == f.Class })
	return f.Stage == StageTransform &&
		slices.ContainsFunc(p.transforms[max(first, 0):], func(t transform) bool { return !strings.HasSuffix(t.class, "$Value") })
}

// transform runs the transforms. No header keeps the value of a column that they have changed.
func (p *Pipeline) transform(r *connect.Record) (keep bool, failure *Failure) {
	if len(p.transforms) == 0 {
		return true, nil
	}
	original := cdc.NewOriginal(r)
	for i := range p.transforms {
		t := &p.transforms[i]
		if t.applies != nil && t.applies(r) == t.isNegated {
			continue
		}
		keep, err := t.apply(r)
		if err != nil {
			return false, &Failure{StageTransform, t.class, err}
		}
		if !keep {
			return false, nil
		}
	}
	if original == nil {
		return true, nil
	}
	if err := original.CheckUnchanged(r); err != nil {
		return false, &Failure{StageTransform, p.transforms[len(p.transforms)-1].class, err}
	}
	original.Scrub(r)
	return true, nil
}

func (b builder) pipeline() Pipeline {
	p := Pipeline{key: b.converter("key.converter"), value: b.converter("value.converter"),
		isSync: tablesync.IsOn(b.config)}
	predicates := map[string]connect.Predicate{}
	for name, values := range b.named("predicates") {
		_, predicates[name] = build(b, b.catalog.Predicates, "predicates."+name+".", values)
	}
	transforms := b.named("transforms")
	for _, name := range b.config.List("transforms") {
		settings := maps.Clone(transforms[name])
		keepEmptyArrays(settings, p.value)
		p.transforms = append(p.transforms, b.transform("transforms."+name+".", settings, predicates))
	}
	return p
}

// builder makes the parts of a pipeline, and collects the faults of their settings.
type builder struct {
	catalog *Catalog
	// settings have no secrets, and have the behavior of their name.
	settings map[string]string
	config   connect.Config
	// defaults are the worker's, with their secrets.
	defaults map[string]string
	use      connect.Use
	*findings
}

// converter makes the one of a setting. The worker's settings for it count unless the connector
// names a class, or a URL, which must not get the worker's login.
func (b builder) converter(setting string) converter {
	name, values := b.config.Text(setting), map[string]string{}
	own := b.config.Below(setting + ".")
	if name == "" && b.defaults[setting] != "" && behaviorOf(b.config).keepsWorkerConverter {
		for _, unused := range slices.Sorted(maps.Keys(own)) {
			b.warnings.add(setting+".", connect.Invalid(unused, "as in Java, it applies only if the connector also sets %s", setting))
		}
		clear(own)
	}
	namesAddress := slices.ContainsFunc(slices.Collect(maps.Keys(own)), func(name string) bool { return strings.HasSuffix(name, ".url") })
	if name == "" && !namesAddress {
		values = below(b.defaults, setting+".")
	}
	name = cmp.Or(name, b.defaults[setting])
	maps.Copy(values, own)
	b.use.IsKey = setting == "key.converter"
	b.use.IsDefault = name == ""
	b.use = b.useFor(name)
	class, err := FindClass(b.catalog.Converters, cmp.Or(name, b.catalog.Converters[0].Name))
	if err != nil {
		b.problems.add(setting+".", err)
		return converter{}
	}
	dropsSchemas := shortName(class.Name) == "JsonConverter" && strings.EqualFold(strings.TrimSpace(values["schemas.enable"]), "false")
	made, use := instantiate(b, class, setting+".", values)
	hasNullSetting := connect.FindSetting(class.Settings, "replace.null.with.default") != nil
	return converter{class.Name, made, dropsSchemas, hasNullSetting && convert.LeavesNullOpen(use)}
}

// named returns the settings of each transform or predicate in a list, by its name.
func (b builder) named(list string) map[string]map[string]string {
	names, all := b.config.List(list), map[string]map[string]string{}
	for _, name := range names {
		if all[name] != nil {
			b.problems.add("", connect.Invalid(list, "%s is named twice", name))
		}
		all[name] = map[string]string{}
	}
	slices.SortFunc(names, func(a, b string) int { return len(b) - len(a) }) // a name can have dots
	for setting, value := range b.config.Below(list + ".") {
		i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(setting, name+".") })
		if i < 0 {
			b.unlisted(setting, value).add("", connect.Invalid(list+"."+setting, "it has no effect until its name is added to %s", list))
			continue
		}
		all[names[i]][setting[len(names[i])+1:]] = value
	}
	return all
}

// unlisted returns where the setting of a transform is reported that is not listed. Java ignores
// one, and people switch transforms off that way. One that hides data is refused all the same.
func (b builder) unlisted(setting, value string) *Problems {
	name, isType := strings.CutSuffix(setting, ".type")
	class, prefix := strings.ToLower(shortName(value)), "transforms."+name+"."
	removesFields := strings.HasPrefix(strings.TrimSpace(class), "replacefield") &&
		b.config.Text(prefix+"exclude")+b.config.Text(prefix+"blacklist") != ""
	hides := isType && (removesFields || Matches(class, "*mask* *redact* *encrypt*"))
	if behaviorOf(b.config).ignoresUnlisted && !hides {
		return &b.warnings
	}
	return &b.problems
}

func (b builder) transform(prefix string, values map[string]string, predicates map[string]connect.Predicate) (t transform) {
	condition, isConditional := values["predicate"]
	negate, hasNegate := values["negate"]
	delete(values, "predicate")
	delete(values, "negate")
	t.class, t.apply = build(b, b.catalog.Transforms, prefix, values)
	applies, isKnown := predicates[strings.TrimSpace(condition)]
	t.applies = applies
	t.isNegated = strings.EqualFold(strings.TrimSpace(negate), "true")
	switch {
	case isConditional && !isKnown:
		b.problems.add(prefix, connect.Invalid("predicate", "predicates does not list %q", condition))
	case t.isNegated && !isConditional:
		b.problems.add(prefix, connect.Invalid("negate", "it needs a predicate"))
	case hasNegate && !t.isNegated && !strings.EqualFold(strings.TrimSpace(negate), "false"):
		b.problems.add(prefix, connect.Invalid("negate", "write true or false"))
	}
	return t
}

// build makes the transform or predicate whose class is the value "type".
func build[T any](b builder, classes []*connect.Class[T], prefix string, values map[string]string) (name string, made T) {
	class, err := FindClass(classes, values["type"])
	if err != nil {
		b.problems.add(prefix, connect.Invalid("type", "%v", err))
		return "", made
	}
	b.use = b.useFor(values["type"])
	delete(values, "type")
	made, _ = instantiate(b, class, prefix, values)
	return class.Name, made
}

// instantiate also returns the use that the class has got, with its settings.
func instantiate[T any](b builder, class *connect.Class[T], prefix string, values map[string]string) (
	made T, use connect.Use) {
	values = b.sift(prefix, class.Settings, values, func(name string) verdict {
		return judgeUnknown(class.Settings, name, values[name], ignoresUnknown(class, b.use))
	})
	var err error
	b.use.Config, err = connect.NewConfig(class.Settings, values)
	if err == nil {
		made, err = class.New(b.use)
	}
	b.problems.add(prefix, err)
	return made, b.use
}
