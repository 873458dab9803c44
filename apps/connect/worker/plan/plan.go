package plan

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Limits of a connector's settings.
const (
	nameBytesMax     = 200
	settingsMax      = 1000
	settingsBytesMax = 512 << 10
)

// Plan is what one task runs with. Its converters and transforms have state, so tasks share none.
type Plan struct {
	Connector *connect.Connector
	// Java is the class that the connector follows, or nil.
	Java *connect.JavaClass
	// Format has the forms that its name keeps.
	Format state.Format
	Name   string
	Config connect.Config
	// Losses serves the task, its converters and its transforms.
	Losses *connect.Losses
	// Tasks is the number of tasks.
	Tasks int
	Pipeline
	creation
	// Group is the consumer group of a sink.
	Group string
	// Warnings are about settings that have no effect.
	Warnings Problems
	// Redact removes the secrets of the settings from a text.
	Redact func(string) string

	directories connect.Directories
	ownTopics   []string
	// requestTopic has the requests of synced tables.
	requestTopic string
	// pattern is topics.regex, or nil.
	pattern *regexp.Regexp
}

// Plan checks the settings of a new connector, without a connection. Its error is of type Problems.
func (c *Catalog) Plan(settings map[string]string) (*Plan, error) { return c.PlanWith(settings, nil) }

// PlanWith is [Catalog.Plan] for a name with a format.
func (c *Catalog) PlanWith(settings map[string]string, format state.Format) (*Plan, error) {
	var f findings
	decided := withBehavior(settings, format)
	connector, java, err := c.Resolve(decided)
	if err != nil {
		f.problems.add("", connect.Invalid("connector.class", "%v", err))
	}
	if f.problems.add("", checkSize(settings)); len(f.problems) > 0 {
		return nil, f.problems
	}
	own := append(withFormat(connector, format), columnConverters(connector, settings)...)
	defined := java.Adapt(own)
	used := f.sift("", defined, settings, func(name string) verdict {
		return cmp.Or(judgeOfConnector(name, settings[name], IsSink(connector)),
			judgeUnknown(defined, name, settings[name], java != nil && java.IsComplete))
	})
	values, secrets, err := c.Secrets.resolve(used)
	f.problems.add("", err)
	defaults, defaultSecrets, err := c.Secrets.resolve(c.Defaults)
	f.problems.add("", err)
	f.problems.add("", errors.Join(checkReferences(defined, used), checkReferences(nil, c.Defaults)))
	p := &Plan{Connector: connector, Java: java, Format: format, Name: settings["name"],
		Group: state.SinkGroup(settings), directories: c.Directories,
		ownTopics: c.OwnTopics, Redact: redactor(slices.Concat(secrets, defaultSecrets, c.literalSecrets(settings), c.literalSecrets(c.Defaults)))}
	p.requestTopic = tablesync.RequestTopic(c.Group)
	f.problems.add("", tablesync.Imply(own, values, IsSink(connector)))
	p.Config, err = java.NewConfig(own, values)
	f.problems.add("", err)
	if java != nil && tablesync.IsOn(p.Config) {
		f.problems.add("", connect.Invalid(tablesync.SettingName, "it needs Troupe's own class name"))
	}
	f.problems.add("", checkName(p.Name))
	// These settings are read as they are stored.
	for _, name := range []string{"behavior", state.GroupSetting} {
		if strings.Contains(used[name], "${") && values[name] != p.Group {
			f.problems.add("", connect.Invalid(name, "write its value instead of a reference"))
		}
	}
	p.Tasks = taskCount(connector, int(p.Config.Int("tasks.max")))
	if IsSink(connector) {
		f.problems.add("", p.checkSink(c.Group))
	} else {
		f.problems.add("", p.checkSource())
		p.creation = newCreation(p.Config, &f)
	}
	use := connect.Use{IsSink: IsSink(connector), Directories: c.Directories, Log: cmp.Or(c.Log, slog.Default()).With("connector", p.Name)}
	p.Losses, err = connect.NewLosses(p.Config)
	f.problems.add("", err)
	use.Losses = p.Losses
	use.IsLossless = connector.IsLossless && IsSink(connector) && java == nil
	p.Pipeline = builder{c, decided, p.Config, defaults, use, &f}.pipeline()
	if len(f.problems) > 0 {
		return nil, f.problems.redacted(p.Redact)
	}
	p.Warnings = f.warnings.redacted(p.Redact)
	return p, nil
}

// Task returns the description of a task, without Log and Report.
func (p *Plan) Task(group string, index int) connect.Task {
	return connect.Task{Group: group, Name: p.Name, Index: index, Count: p.Tasks, Config: p.Config,
		Directories: p.directories, Losses: p.Losses}
}

func checkSize(settings map[string]string) error {
	bytes := 0
	for name, value := range settings {
		bytes += len(name) + len(value)
	}
	if len(settings) > settingsMax || bytes > settingsBytesMax {
		return connect.Invalid("name", "a connector has at most %d settings with %s", settingsMax, text.Bytes(settingsBytesMax))
	}
	return nil
}

func checkName(name string) error {
	if len(name) > nameBytesMax || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) ||
		name != strings.TrimSpace(name) || name == "." || name == ".." {
		return connect.Invalid("name", "a name has at most %d bytes, no control characters, and no blanks around it", nameBytesMax)
	}
	return nil
}

func taskCount(c *connect.Connector, wanted int) int {
	if IsSink(c) && c.TasksMax == 0 {
		return wanted
	}
	return max(min(wanted, c.TasksMax), 1)
}

func (p *Plan) checkSource() error {
	var errs []error
	if p.Connector.IsAtLeastOnce && p.Config.Text("exactly.once.support") == "required" {
		errs = append(errs, connect.Invalid("exactly.once.support", "this connector can repeat records"))
	}
	if topic := p.Config.Text("topic"); slices.Contains(p.ownTopics, topic) {
		errs = append(errs, connect.Invalid("topic", "%v", p.CheckTopic(topic)))
	}
	return errors.Join(errs...)
}

// checkSink also compiles the pattern of its topics.
func (p *Plan) checkSink(workers string) error {
	var errs []error
	if p.Group == workers {
		errs = append(errs, connect.Invalid("name", "the sink's consumer group would be that of the workers: choose another name"))
	}
	topics, expression := p.Config.List("topics"), p.Config.Text("topics.regex")
	for _, topic := range topics {
		if err := p.CheckTopic(topic); err != nil {
			errs = append(errs, connect.Invalid("topics", "%v", err))
		}
	}
	if (len(topics) == 0) == (expression == "") {
		errs = append(errs, connect.Invalid("topics", "a sink needs either topics or topics.regex"))
	}
	if _, err := regexp.Compile(expression); err != nil {
		errs = append(errs, connect.Invalid("topics.regex", "%v", err))
	} else if expression != "" {
		p.pattern, _ = regexp.Compile("^(?:" + expression + ")$")
	}
	const setting = "errors.deadletterqueue.topic.name"
	if letters := p.Config.Text(setting); letters != "" {
		if err := p.CheckTopic(letters); err != nil {
			errs = append(errs, connect.Invalid(setting, "%v", err))
		} else if p.Reads(letters) {
			errs = append(errs, connect.Invalid(setting, "the connector would read its own dead letters"))
		}
	}
	return errors.Join(errs...)
}

// Reads reports whether a sink reads a topic. An expression matches none that begins with two
// underscores.
func (p *Plan) Reads(topic string) bool {
	if p.pattern != nil && topic != p.requestTopic {
		return p.pattern.MatchString(topic) && !strings.HasPrefix(topic, "__") && !slices.Contains(p.ownTopics, topic)
	}
	return slices.Contains(p.Config.List("topics"), topic)
}

// CheckTopic returns an error for a topic that a connector cannot use.
func (p *Plan) CheckTopic(topic string) error {
	const lengthMax = 249
	isForeign := func(r rune) bool {
		return r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._-", r)
	}
	if topic == "" || topic == "." || topic == ".." || len(topic) > lengthMax || strings.ContainsFunc(topic, isForeign) {
		return fmt.Errorf("%q is no name of a topic, which has up to 249 letters, digits, '.', '_' and '-'", text.Clip(topic, 300))
	}
	if slices.Contains(p.ownTopics, topic) {
		return fmt.Errorf("%s belongs to the workers", topic)
	}
	return nil
}

// Problems are the faults of a connector's settings.
type Problems []connect.SettingError

func (p Problems) Error() string {
	lines := make([]string, len(p))
	for i := range p {
		lines[i] = p[i].Error()
	}
	return strings.Join(lines, "\n")
}

// add takes the faults in an error, with a prefix for their settings. An error that names no
// setting counts for the class. A setting keeps its first fault, from which others often follow.
func (p *Problems) add(prefix string, err error) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, one := range joined.Unwrap() {
			p.add(prefix, one)
		}
		return
	}
	if err == nil {
		return
	}
	fault := connect.SettingError{Setting: "connector.class", Message: err.Error()}
	if named, ok := errors.AsType[*connect.SettingError](err); ok {
		fault = connect.SettingError{Setting: prefix + named.Setting, Message: named.Message}
	} else if prefix != "" {
		fault.Setting = strings.TrimSuffix(prefix, ".")
	}
	if !slices.ContainsFunc(*p, func(other connect.SettingError) bool { return other.Setting == fault.Setting }) {
		*p = append(*p, fault)
	}
}

func (p Problems) redacted(redact func(string) string) Problems {
	for i := range p {
		p[i] = connect.SettingError{Setting: redact(p[i].Setting), Message: redact(p[i].Message)}
	}
	return p
}

// Problems returns the faults in an error of the connector's Check.
func (p *Plan) Problems(err error) (all Problems) {
	all.add("", err)
	return all.redacted(p.Redact)
}

// below returns the values that begin with a prefix, by the rest of their names.
func below(values map[string]string, prefix string) map[string]string {
	all := map[string]string{}
	for name, value := range values {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			all[rest] = value
		}
	}
	return all
}
