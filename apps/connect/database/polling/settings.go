package polling

import (
	"cmp"
	"errors"
	"math"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// pauseMin keeps an interval of 0 from spinning.
const pauseMin = 10 * time.Millisecond

const delaySetting = "timestamp.delay.interval.ms"

func settings() []connect.Setting {
	return append([]connect.Setting{
		{Name: "connection.url", IsRequired: true, Doc: "jdbc:postgresql://HOST:PORT/DATABASE, or with mysql or mariadb."},
		{Name: "connection.user", Doc: "The user of the database."},
		{Name: "connection.password", Kind: connect.Password, Doc: "The user's password."},
		{Name: "dialect.name", Doc: "If given, it must agree with connection.url."},
		{Name: "mode", IsRequired: true, Choices: []string{"bulk", "incrementing", "timestamp", "timestamp+incrementing"},
			Doc: "How new rows are found. bulk reads all rows in every poll."},
		{Name: "topic.prefix", Doc: "The topic is this followed by the table's name. For a query it is the whole name."},
		{Name: "table.whitelist", Kind: connect.List, Doc: "The tables to read, as TABLE or SCHEMA.TABLE. The default is all."},
		{Name: "table.blacklist", Kind: connect.List, Doc: "The tables to leave out, as TABLE or SCHEMA.TABLE."},
		{Name: "table.include.list", Kind: connect.List, Doc: "Regular expressions for the tables to read, matched against SCHEMA.TABLE."},
		{Name: "table.exclude.list", Kind: connect.List, Doc: "Regular expressions for the tables to leave out."},
		{Name: "table.types", Kind: connect.List, Default: "TABLE", Doc: "TABLE, PARTITIONED TABLE, VIEW, MATERIALIZED VIEW or FOREIGN TABLE."},
		{Name: "schema.pattern", Doc: "A LIKE pattern for the schemas of the tables."},
		{Name: "catalog.pattern", Doc: "The database of the tables in MySQL or MariaDB, or a LIKE pattern with %."},
		{Name: "query", Doc: "A SELECT statement to read instead of tables."},
		{Name: "query.masked", Kind: connect.Password, Doc: "Like query, but hidden like a password."},
		{Name: "query.suffix", Doc: "SQL for the end of each statement, such as LIMIT 10000."},
		{Name: "incrementing.column.name", Doc: "A column of whole numbers that grow. The default is the table's serial or identity column."},
		{Name: "incrementing.column.mapping", Kind: connect.List, Doc: "REGEX:COLUMN, for tables with different incrementing columns."},
		{Name: "incrementing.initial", Kind: connect.Integer, Min: math.MinInt64, Doc: "The first poll reads the rows above this number."},
		{Name: "timestamp.column.name", Kind: connect.List, Doc: "Timestamp columns. The first that is not NULL counts."},
		{Name: "timestamp.columns.mapping", Kind: connect.List, Doc: "REGEX:[COLUMN|COLUMN], for tables with different timestamp columns."},
		{Name: "timestamp.initial", Kind: connect.Integer, Min: NegativeInfinity,
			Doc: "The first poll reads the rows after this Unix time in milliseconds. -1 is the current time."},
		{Name: delaySetting, Kind: connect.Integer, Default: "0", Min: -1 << 40,
			Doc: "How old a timestamp must be before its row is read. It replaces the wait for hidden transactions."},
		{Name: "validate.non.null", Kind: connect.Boolean, Default: "true", Doc: "Refuses tables whose incrementing or timestamp columns allow NULL."},
		{Name: "poll.interval.ms", Kind: connect.Integer, Default: "5000", Doc: "The pause between two polls of a table."},
		{Name: "table.poll.interval.ms", Kind: connect.Integer, Default: "60000", Doc: "How often the source looks for new tables."},
		{Name: "batch.max.rows", Kind: connect.Integer, Default: "1000", Doc: "The usual number of rows in a batch."},
		{Name: "db.timezone", Default: "UTC", Doc: "The time zone of timestamps and times that have none."},
		jdbc.CalendarSetting(),
		{Name: "timestamp.granularity", Default: "adaptive",
			Doc: "The form of timestamps. connect_logical has milliseconds, and adaptive also has microseconds.",
			Choices: strings.Fields(`adaptive connect_logical micros_long micros_string micros_iso_datetime_string
				nanos_long nanos_string nanos_iso_datetime_string`)},
		{Name: "numeric.mapping", Choices: []string{"none", "precision_only", "best_fit", "best_fit_eager_double"},
			Doc: "Which numeric columns become integers or doubles instead of decimals."},
		{Name: "numeric.precision.mapping", Kind: connect.Boolean, Doc: "An older name for numeric.mapping=precision_only."},
		{Name: "numeric.default.scale", Kind: connect.Integer, Max: 1000, Doc: "The scale for a numeric column that declares none. By default it is a string."},
		{Name: "optional.fields", Kind: connect.Boolean,
			Doc: "Whether the fields of NOT NULL columns are optional too, so that a registry takes migrations. " +
				"Under Troupe's name, the default is true with value.converter.schema.registry.url."},
		{Name: "other.columns", Default: "text", Choices: []string{"text", "skip"},
			Doc: "What happens to columns that have no type in Connect, such as arrays and intervals."},
	}, connect.Ignored("connection.attempts", "connection.backoff.ms", "query.retry.attempts", "quote.sql.identifiers",
		"transaction.isolation.mode")...)
}

// options are the settings in the form that the source uses.
type options struct {
	filter
	mapping
	query, suffix, prefix string
	isAllOptional         bool

	usesTime, usesCounter bool
	times, counter        columnChoice
	refusesNull           bool
	// initial is where a table without an offset starts, unless startsNow sets its time.
	initial   offset
	startsNow bool

	delay, interval, listInterval time.Duration
	batchRows                     int
}

func newOptions(t *connect.Task) (*options, error) {
	c := t.Config
	o := &options{
		query:        strings.Trim(cmp.Or(c.Text("query.masked"), c.Text("query")), "; \t\r\n"),
		suffix:       strings.TrimSpace(c.Text("query.suffix")),
		prefix:       strings.TrimSpace(c.Text("topic.prefix")),
		usesTime:     strings.HasPrefix(c.Text("mode"), "timestamp"),
		usesCounter:  strings.HasSuffix(c.Text("mode"), "incrementing"),
		refusesNull:  c.Bool("validate.non.null"),
		delay:        c.Duration(delaySetting),
		interval:     max(c.Duration("poll.interval.ms"), pauseMin),
		listInterval: max(c.Duration("table.poll.interval.ms"), pauseMin),
		batchRows:    int(max(c.Int("batch.max.rows"), 1)),
	}
	o.isAllOptional = isAllOptional(c)
	o.setInitial(c)
	errs := make([]error, 4)
	o.filter, errs[0] = newFilter(c)
	o.mapping, errs[1] = newMapping(t)
	o.times, errs[2] = newColumnChoice(c, "timestamp.column.name", "timestamp.columns.mapping")
	o.counter, errs[3] = newColumnChoice(c, "incrementing.column.name", "incrementing.column.mapping")
	return o, errors.Join(append(errs, o.checkTogether(c))...)
}

// isAllOptional is true by default with a registry, which refuses a schema that requires more
// fields than the last one.
func isAllOptional(c connect.Config) bool {
	if c.Text("optional.fields") != "" {
		return c.Bool("optional.fields")
	}
	return c.Has("value.converter.schema.registry.url")
}

func (o *options) isBulk() bool { return !o.usesTime && !o.usesCounter }

// lossName returns the name of a relation for accept.loss. A query has its topic's.
func (o *options) lossName(r Relation) string {
	if r.Query != "" {
		return cmp.Or(o.prefix, "query")
	}
	return r.Table.String()
}

// setInitial leaves out no row by a default. Java's default for the counter only decides about the
// rows that have exactly the initial timestamp.
func (o *options) setInitial(c connect.Config) {
	if c.Text("incrementing.initial") != "" && (o.usesTime || c.Has("incrementing.initial")) {
		o.initial.Counter = new(c.Int("incrementing.initial"))
	}
	switch {
	case c.Text("timestamp.initial.ms") != "":
		o.initial.Millis = new(c.Int("timestamp.initial.ms"))
	case c.Int("timestamp.initial") == -1:
		o.startsNow = o.usesTime
	case c.Text("timestamp.initial") != "":
		o.initial.Millis = new(c.Int("timestamp.initial"))
	}
}

func (o *options) checkTogether(c connect.Config) error {
	switch {
	case o.query != "" && len(o.whitelist)+len(o.blacklist)+len(o.included)+len(o.excluded) > 0:
		return connect.Invalid("query", "a connector reads either a query or a list of tables: use two connectors")
	case o.query != "" && o.prefix == "" && c.Text("transforms") == "":
		return connect.Invalid("topic.prefix", "it is required with a query, as the name of the topic")
	case jdbc.TopicName(o.prefix) != o.prefix:
		return connect.Invalid("topic.prefix", "a topic's name can only have letters, digits, dots, hyphens and underscores")
	case o.usesTime && len(o.times.names)+len(o.times.rules) == 0:
		return connect.Invalid("timestamp.column.name", "it is required with mode=%s", c.Text("mode"))
	}
	return nil
}
