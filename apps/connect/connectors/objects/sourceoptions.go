package objects

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/format"
	"github.com/troupe-broker/troupe/apps/connect/shared/tabular"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func sourceSettings() []connect.Setting {
	return append([]connect.Setting{
		{Name: "topic", Aliases: []string{"kafka.topic"}, Doc: "The topic for all objects."},
		{Name: "topic.regex.list", Kind: connect.List, Doc: "Instead of topic: TOPIC:EXPRESSION, for the objects whose whole keys match."},
		{Name: "topics.dir", Doc: "The prefix of the objects. The default is none, and topics with topic.regex.list."},
		{Name: "format.class", Doc: "json, csv, avro, parquet, lines or bytes. By default the end of an object's name decides."},
		{Name: "mode", Default: "GENERIC", Choices: []string{"GENERIC", restoreMode},
			Doc: "RESTORE_BACKUP returns the objects of a sink to the topics and partitions in their names."},
		{Name: "format.bytearray.extension", Default: ".bin", Doc: "The end of the names of a backup's objects with bytes."},
		{Name: "format.bytearray.separator", Default: "\n", Doc: "The text after each value of bytes. Without one, an object is one record."},
		{Name: "format.json.schema.enable", Kind: connect.Boolean, Default: "false", Doc: "Reads JSON as envelopes of schema and payload."},
		{Name: "file.discovery.starting.timestamp", Kind: connect.Integer, Doc: "Objects from before this time, in Unix milliseconds, are left out."},
		{Name: "behavior.on.error", Default: "fail", Choices: []string{"fail", "ignore", "log"},
			Doc: "With ignore and log, bad rows and unreadable objects are logged and skipped."},
		{Name: "s3.poll.interval.ms", Kind: connect.Integer, Default: "5000", Min: 10, Doc: "The pause between two listings."},
		{Name: "file.settle.ms", Kind: connect.Integer, Default: "2000", Doc: "How long a file must be unchanged before it is read."},
		{Name: "objects.max", Kind: connect.Integer, Default: "100000", Min: 1, Max: 10_000_000, Doc: "The objects that a task keeps track of."},
		{Name: "record.batch.max.size", IsIgnored: true},
		{Name: "task.batch.size", IsIgnored: true},
	}, tabular.Settings()...)
}

// sourceOptions are the checked settings of a source.
type sourceOptions struct {
	// prefix is the directory that is listed. Keys begin with keyPrefix, and sort after startAfter.
	prefix, keyPrefix, startAfter string
	// modifiedMin is the earliest time of an object, in milliseconds.
	modifiedMin int64
	// Either routes or names gives the places of keys. topic replaces that of a name, if it is set.
	routes    []route
	names     *regexp.Regexp
	topic     string
	isRestore bool
	// hasNameKeys gives each record the key of its object.
	hasNameKeys bool
	// rawExtension, separator, chunkBytes and keepsGzip are for bytes.
	rawExtension   string
	separator      []byte
	chunkBytes     int
	keepsGzip      bool
	recordBytesMax int
	// envelopes is nil unless JSON has schemas.
	envelopes connect.Converter
	// format is empty if names decide.
	format       string
	text         map[string]tabular.Options
	poll, settle time.Duration
	objectsMax   int
	// skipsBad is set if the framework skips bad rows, or if the source does, which logsBad marks.
	skipsBad, logsBad bool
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
	o := sourceOptions{poll: c.Duration(pollSetting(c)), settle: c.Duration("file.settle.ms"),
		logsBad: c.Text("behavior.on.error") != "fail", modifiedMin: c.Int("file.discovery.starting.timestamp"),
		recordBytesMax: int(c.Int("record.max.bytes")), objectsMax: int(c.Int("objects.max"))}
	o.skipsBad = o.logsBad || c.Text("errors.tolerance") == "all"
	err := o.readText(t)
	if sourceBehaviorOf(c).usesTemplate {
		err = errors.Join(err, o.readAiven(c))
	} else {
		err = errors.Join(err, o.readFormat(c), o.readPlaces(c))
	}
	used := o.format
	for _, setting := range tabular.Settings() {
		used += "\n" + c.Text(setting.Name)
	}
	o.settingsHash = strconv.FormatUint(xxhash.Sum64String(used), 16)
	return o, err
}

func (o *sourceOptions) readText(t *connect.Task) (err error) {
	o.text = map[string]tabular.Options{}
	for name, kind := range map[string]tabular.Format{format.JSON: tabular.JSON, format.CSV: tabular.CSV, format.Bytes: tabular.Lines} {
		o.text[name], err = tabular.NewOptions(kind, t)
	}
	if c := t.Config; sourceBehaviorOf(c).readsCSVLayout {
		o.text[format.CSV] = o.text[format.CSV].WithLayout(byte(c.Int("csv.separator.char")), c.Int("csv.skip.lines")+1)
	}
	return err
}

func (o *sourceOptions) readFormat(c connect.Config) error {
	o.rawExtension = c.Text("format.bytearray.extension")
	o.separator = []byte(separatorOf(c))
	if c.Bool("format.json.schema.enable") {
		o.envelopes = convert.EnvelopeReader()
	}
	class := strings.TrimPrefix(shortName(c.Text("format.class"), "format"), "cloudstorage")
	o.format = formatName(class)
	switch {
	case class == "bytearray" || class == format.Bytes:
		o.format = rawFormat
	case class != "" && o.format == "":
		return connect.Invalid("format.class", "this format is not supported: write json, csv, avro, parquet, lines or bytes")
	}
	return nil
}

func (o *sourceOptions) readPlaces(c connect.Config) (err error) {
	o.isRestore = c.Text("mode") == restoreMode && !hasOnlyTopic(c)
	o.prefix, err = prefixOf(c.Text("topics.dir"))
	if !c.Has("topics.dir") && (c.Has("topic.regex.list") || o.isRestore) {
		o.prefix = "topics/"
	}
	o.keyPrefix = o.prefix
	var routesErr error
	switch {
	case !o.isRestore:
		o.routes, routesErr = parseRoutes(c)
	case !sourceBehaviorOf(c).ignoresUnusedTopics && c.Text("topic")+c.Text("topic.regex.list") != "":
		routesErr = connect.Invalid("mode", "a restore takes its topics from the names of objects: rename them with the transform RegexRouter")
	default:
		o.names = regexp.MustCompile(backupPattern)
	}
	return errors.Join(err, routesErr)
}

// hasOnlyTopic reports whether a configuration sets topic, which Java lacks, and no mode.
// A restore would then write to topics that its author has not named.
func hasOnlyTopic(c connect.Config) bool { return c.Text("topic") != "" && !c.Has("mode") }

func parseRoutes(c connect.Config) (routes []route, err error) {
	topic, items := strings.TrimSpace(c.Text("topic")), c.List("topic.regex.list")
	if sourceBehaviorOf(c).prefersRegexList && len(items) > 0 {
		topic = ""
	}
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

// placeOf returns that of a key. It has no topic for an object that is not meant.
func (o *sourceOptions) placeOf(key string) place {
	if !strings.HasPrefix(key, o.keyPrefix) || key <= o.startAfter || o.isHidden(key) {
		return place{}
	}
	if o.names != nil {
		return placeByName(o.names, key, o.topic)
	}
	for _, r := range o.routes {
		if r.keys == nil || r.keys.MatchString(key) {
			return place{topic: r.topic, sequence: key}
		}
	}
	return place{}
}

// isHidden reports whether the name of an object marks it as hidden or unfinished.
func (o *sourceOptions) isHidden(key string) bool {
	for name := range strings.SplitSeq(strings.TrimPrefix(key, o.prefix), "/") {
		if strings.HasPrefix(name, ".") || strings.HasPrefix(name, "~$") || name == "_temporary" || name == "_SUCCESS" {
			return true
		}
	}
	for _, suffix := range [...]string{"/", "~", ".tmp", ".part", ".partial", ".filepart", ".crdownload"} {
		if strings.HasSuffix(key, suffix) {
			return true
		}
	}
	return false
}
