//go:build integration

package sync

import (
	"regexp"
	"slices"
	"strings"
)

// allowedStop is a stop that a story can cause. Its expressions must match the route, the error,
// and a statement of the story. In the error, @ stands for the name of a column, or of a table
// if whole rows are at stake. The statement can refer to it.
type allowedStop struct{ cause, route, message, statement string }

const (
	// retyping gives @ another type, or its table's name to another table.
	retyping = `(ALTER|MODIFY|ADD|TO) "@"|RENAME TABLE n\d+ TO n|RENAME TO|^CREATE TABLE \w+ \(id int PRIMARY KEY, n`
	// lossIn begins the error of a loss.
	lossIn = `db\d+[._][\w.]*\.@: `
	// endless has the values of PostgreSQL that few formats can hold.
	endless = `'NaN'|nfinity'|'24:00|'\{\{`
	// outOfRange has such values of MySQL, and 2 for a boolean.
	outOfRange = `'0000-|'-100:|18446744073709551615| ADD n\d+ (date|timestamp)\S* (NULL )?NOT NULL$|` +
		`[(,=] ?2\b`
)

// javaStops come from Java's formats, even in an ordinary story.
var javaStops = []allowedStop{
	{"Debezium's enum column has other labels", "to mysql, debezium", `the column "@" of type enum`,
		`MODIFY @ enum|RENAME VALUE`},
	{"the registry refuses Debezium's boolean", "capture of m.*(confluent|debezium), Avro",
		`is incompatible: .*Value\.@ changes from .*int.* to .*boolean`, `(MODIFY|ADD) "@" boolean`},
}

// hardStops are allowed in hard stories.
var hardStops = []allowedStop{
	{"a column has another type", "", `the column "@" of type `, retyping},
	{"a column has another type", "", lossIn + `(only one of the value .* is binary|its column rounds it)`, retyping},
	{"a table has another key", "", `is not the table's primary key: .* ADD PRIMARY KEY \(.@[^\w]`,
		`ADD PRIMARY KEY|DROP TABLE|RENAME T`},
	{"a table has another key", "to iceberg", `its key is .*, and .* is \["@"`,
		`ADD PRIMARY KEY|DROP TABLE|RENAME T`},
	{"a table has no key", "", `\.@(/0)?: .*((record|event) has no key|without a key)`,
		`_pkey|DROP PRIMARY KEY|tag int|AS SELECT`},
	{"the registry refuses a schema", "Avro", `is incompatible: .* at level BACKWARD: \w+\.@ (changes|is new)`,
		`ALTER TABLE .*\b@\b|` + retyping},
	{"the target has no such value", "postgres to mysql", `the column "@" of type .*(no finite number|no day or time)`,
		endless},
	{"the target has no such value", "postgres to (mysql|file|iceberg|postgres, confluent)",
		lossIn + `(an array loses its dimensions|NaN or an infinity becomes null|its field has an approximation)`, endless},
	{"the source's field has no such value", "polling", `TASK_POLL.*, column "@": `, endless + "|" + outOfRange},
	{"the source's field has no such value", "capture of m", lossIn + `.*set exact.value.headers=true`, outOfRange},
	{"Java's polling needs a setting", "polling.*(confluent|debezium)",
		`\.@: (its microseconds would be cut|Java's classes leave out a column)`, `timestamp|time\b|int\[\]`},
	{"Java's calendar needs a setting", "polling.*(confluent|debezium)", `\.@: a date before October 1582`, `'0001-`},
}

// judge returns the outcome of a stop.
func (s *story) judge(message string) string {
	statements := strings.Join(s.statements, "\n")
	for _, a := range slices.Concat(when(s.route.isHard, hardStops, nil), javaStops) {
		named := regexp.MustCompile(strings.Replace(a.message, "@", `(?P<name>[\pL\w ]+)`, 1))
		found := named.FindStringSubmatch(message)
		if found == nil || !regexp.MustCompile(a.route).MatchString(s.route.String()) {
			continue
		}
		statement := strings.ReplaceAll(a.statement, "@", found[named.SubexpIndex("name")])
		if regexp.MustCompile("(?im)" + statement).MatchString(statements) {
			return "stopped: " + a.cause
		}
	}
	return "failed: a stop that is needless or names nothing"
}
