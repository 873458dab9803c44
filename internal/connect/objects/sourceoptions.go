package objects

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/internal/connect/objects/format"
	"github.com/troupe-broker/troupe/internal/connect/tabular"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func sourceSettings() []connect.Setting {
	return append([]connect.Setting{
		{Name: "topic", Aliases: []string{"kafka.topic"}, Doc: "The topic for all objects."},
		{Name: "topic.regex.list", Kind: connect.List, Doc: "Instead of topic: TOPIC:EXPRESSION, for the objects whose whole keys match."},
		{Name: "topics.dir", Doc: "The prefix of the objects. The default is none, and topics with topic.regex.list."},
		{Name: "format.class", Doc: "json, csv, parquet or lines. By default the end of an object's name decides."},
		{Name: "mode", Default: "GENERIC", Choices: []string{"GENERIC"}, Doc: "It has one value."},
		{Name: "s3.poll.interval.ms", Kind: connect.Integer, Default: "5000", Min: 10, Doc: "The pause between two listings."},
		{Name: "file.settle.ms", Kind: connect.Integer, Default: "2000", Doc: "How long a file must be unchanged before it is read."},
		{Name: "objects.max", Kind: connect.Integer, Default: "100000", Min: 1, Max: 10_000_000, Doc: "The objects that a task keeps track of."},
		{Name: "record.batch.max.size", IsIgnored: true},
		{Name: "task.batch.size", IsIgnored: true},
	}, tabular.Settings()...)
}

// sourceOptions are the checked settings of a source.
type sourceOptions struct {
	prefix string
	routes []route
	// format is empty if names decide.
	format       string
	text         map[string]tabular.Options
	poll, settle time.Duration
	objectsMax   int
	skipsBad     bool
	// settingsHash covers those that decide how an object is read.
	settingsHash string
}

// route has the topic for some keys, or for all if keys is nil.
type route struct {
	topic string
	keys  *regexp.Regexp
}

func newSourceOptions(t *connect.Task) (sourceOptions, error) {
	c := t.Config
	o := sourceOptions{format: formatName(c.Text("format.class")), text: map[string]tabular.Options{}, poll: c.Duration("s3.poll.interval.ms"),
		settle: c.Duration("file.settle.ms"), objectsMax: int(c.Int("objects.max")), skipsBad: c.Text("errors.tolerance") == "all"}
	var formatErr, textErr, prefixErr, routesErr error
	if class := shortName(c.Text("format.class"), "format"); class == "bytearray" || class == format.Bytes || class != "" && o.format == "" {
		formatErr = connect.Invalid("format.class", "this format is not supported: write json, csv, parquet or lines")
	}
	for name, kind := range map[string]tabular.Format{format.JSON: tabular.JSON, format.CSV: tabular.CSV, format.Bytes: tabular.Lines} {
		o.text[name], textErr = tabular.NewOptions(kind, t)
	}
	o.prefix, prefixErr = prefixOf(c.Text("topics.dir"))
	if !c.Has("topics.dir") && c.Has("topic.regex.list") {
		o.prefix = "topics/"
	}
	used := o.format
	for _, setting := range tabular.Settings() {
		used += "\n" + c.Text(setting.Name)
	}
	o.settingsHash = strconv.FormatUint(xxhash.Sum64String(used), 16)
	o.routes, routesErr = parseRoutes(c)
	return o, errors.Join(formatErr, textErr, prefixErr, routesErr)
}

func parseRoutes(c connect.Config) (routes []route, err error) {
	topic, items := strings.TrimSpace(c.Text("topic")), c.List("topic.regex.list")
	if (topic == "") == (len(items) == 0) {
		return nil, connect.Invalid("topic", "set either it or topic.regex.list")
	}
	if topic != "" {
		return []route{{topic: topic}}, nil
	}
	for _, item := range items {
		topic, expression, ok := strings.Cut(item, ":")
		keys, err := regexp.Compile("^(?s:" + expression + ")$")
		if !ok || topic == "" || err != nil {
			return nil, connect.Invalid("topic.regex.list", "%.100q is not TOPIC:EXPRESSION, such as orders:.*", item)
		}
		routes = append(routes, route{topic, keys})
	}
	return routes, nil
}

// topicOf returns the topic for a key below the prefix. It is "" for an object that is not meant,
// or whose name marks it as hidden or unfinished.
func (o *sourceOptions) topicOf(key string) string {
	for name := range strings.SplitSeq(strings.TrimPrefix(key, o.prefix), "/") {
		if strings.HasPrefix(name, ".") || strings.HasPrefix(name, "~$") || name == "_temporary" || name == "_SUCCESS" {
			return ""
		}
	}
	for _, suffix := range [...]string{"/", "~", ".tmp", ".part", ".partial", ".filepart", ".crdownload"} {
		if strings.HasSuffix(key, suffix) {
			return ""
		}
	}
	for _, r := range o.routes {
		if r.keys == nil || r.keys.MatchString(key) {
			return r.topic
		}
	}
	return ""
}
