//go:build integration

package dbsink_test

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// columns are types that one expression reads. form decides how its text is compared.
type columns struct{ form, expression, types string }

var postgresColumns = []columns{
	{"", "v", "smallint;integer;bigint;oid;numeric;numeric(6,2);date;time;time(0);timetz;" +
		"timestamp;timestamp(3);timestamptz;interval;interval(0);interval day;uuid;inet;cidr;point;tsrange"},
	{"float", "CASE pg_typeof(v) WHEN 'real'::regtype THEN v::float8::text ELSE v::text END", "real"},
	{"double", "v", "double precision"},
	{"", "v::int", "boolean"}, {"", "v::numeric", "money"}, {"bits", "v", "bit(10);varbit"},
	{"text", "v", "text;varchar(3);name;xml;letter"}, {"padded", "v::text", "char(3)"},
	{"hex", "encode(v, 'hex')", "bytea"}, {"json", "to_json(v)", "json;jsonb;hstore;numeric(6,2)[];text[]"},
}

var mysqlColumns = []columns{
	{"", "v", "boolean;smallint;mediumint;int;int unsigned;bigint;bigint unsigned;decimal(6,2);decimal(65,30);" +
		"double(5,1);date;time;time(6);datetime;datetime(6);timestamp(3) NULL"},
	{"", "v + 0", "year"}, {"float", "v + 0", "float"}, {"double", "v", "double"},
	{"bits", "bin(v)", "bit(1);bit(10)"},
	{"text", "v", "longtext;tinytext;varchar(3);text CHARACTER SET latin1;enum('a','b');set('a','b')"},
	{"padded", "v", "char(3)"}, {"hex", "hex(v)", "longblob;varbinary(3);binary(3)"}, {"json", "v", "json"},
	{"", "ST_AsText(v)", "geometry"},
}

var (
	namesColumn = regexp.MustCompile("column [\"']?v\\b|\\.`?v[`']")
	namesRemedy = regexp.MustCompile(`ALTER TABLE|[:;] (change|give|set|send|write) `)
)

// testEdgeValues sends each edge value into each type of column. The driver must read the same
// value, or the record must be refused with its column and a remedy. With trust.values it may also
// be changed, if that is reported.
func testEdgeValues(db database) {
	all := mysqlColumns
	if db.isPostgres {
		all = postgresColumns
	}
	for mode, settings := range map[string][]string{
		"records": nil, "events": nil, "evolving": {"auto.evolve=true"},
		"java": {confluent, "date.calendar.system=PROLEPTIC_GREGORIAN"},
		"trusting": {confluent, "date.calendar.system=PROLEPTIC_GREGORIAN", "round.values=true", "trust.values=true",
			"trust.tables=true"},
	} {
		values, outcomes := edgeValues(), map[string]int{}
		if mode == "events" { // without a schema, the column decides what a value means
			values = slices.DeleteFunc(values, func(v edge) bool { return v.Schema == nil })
		}
		for _, c := range all {
			for column := range strings.SplitSeq(c.types, ";") {
				db.create(column)
				for i, result := range db.send(values, c, mode == "events", settings) {
					outcome := result.judge(values[i], c.form, mode == "trusting")
					outcomes[outcome]++
					if outcome != "equal" && outcome != "refused" && outcome != "counted" {
						db.Errorf("%s, %s: %T %.50q into %s gives %.60q, %.200v", outcome, mode, values[i].Value,
							values[i].texts[0], column, result.text, result.refusal)
					}
				}
			}
		}
		db.Log(mode, outcomes)
		if outcomes["equal"] < 4*len(values) {
			db.Errorf("%s: too many values are refused", mode)
		}
	}
}

// result is what has become of a value.
type result struct {
	text                                    string
	refusal                                 error
	isStored, isCounted, isStopped, isFatal bool
}

func (db database) send(values []edge, c columns, asEvents bool, settings []string) []result {
	results := make([]result, len(values))
	for !db.open("t", settings...).sendAll(values, results, asEvents) {
		db.run("DELETE FROM t")
	}
	for _, line := range db.rows("SELECT id, " + c.expression + " FROM t") {
		id, text, _ := strings.Cut(line, "|")
		i, _ := strconv.Atoi(id)
		results[i].text = text
		results[i].isStored = true
	}
	return results
}

// sendAll returns false after a value has failed the task. The next call leaves that value out.
func (k *task) sendAll(values []edge, results []result, asEvents bool) bool {
	defer k.Close()
	for i, v := range values {
		if results[i].isFatal {
			continue
		}
		value := row(i, v.Data)
		if asEvents {
			value = event(i, v.Data)
		}
		k.forgetLosses()
		err := k.put(value)
		if err == nil {
			err = k.Drain(k.db.Context())
		}
		if _, isLoss := errors.AsType[*connect.LossError](err); isLoss {
			results[i] = result{refusal: err, isStopped: true}
			continue
		}
		if err != nil {
			results[i] = result{refusal: err, isFatal: true}
			return false
		}
		results[i] = result{refusal: k.rejected[k.next-1], isCounted: len(k.accepted) > 0}
	}
	k.db.must(k.flush())
	return true
}

func (r result) judge(v edge, form string, mayLose bool) string {
	switch reason := fmt.Sprint(r.refusal); {
	case r.isFatal:
		return "fatal"
	case r.isStored == (r.refusal != nil):
		return "lost"
	case !r.isStored && r.isStopped && strings.Contains(reason, "t.v: "):
		return "refused"
	case !r.isStored && namesColumn.MatchString(reason) && namesRemedy.MatchString(reason):
		return "refused"
	case !r.isStored:
		return "unexplained"
	case v.equals(r.text, form):
		return "equal"
	case r.isCounted && mayLose:
		return "counted"
	}
	return "changed"
}

// equals reports whether a column's text stands for the value. A column of text or bytes must
// return a string as it was sent, apart from the padding of char.
func (v edge) equals(got, form string) bool {
	given, isString := v.Value.(string)
	switch form {
	case "hex":
		raw, _ := hex.DecodeString(got)
		return v.equals(string(raw), "text")
	case "padded":
		given = strings.TrimRight(given, " ")
		fallthrough
	case "text":
		if isString {
			return got == given
		}
	case "float", "double": // by its exact value, or by its shortest digits
		f, _ := strconv.ParseFloat(got, 64)
		return v.equals(got, "") || v.equals(strconv.FormatFloat(f, 'e', 800, 64), "") ||
			(form == "float" && v.equals(fmt.Sprint(float32(f)), ""))
	case "bits":
		n, _ := new(big.Int).SetString("0"+got, 2)
		raw, isBytes := v.Value.([]byte)
		return v.equals(got, "") || v.equals(n.String(), "") || (isBytes && n.Cmp(new(big.Int).SetBytes(raw)) == 0)
	case "json":
		var text string
		if json.Unmarshal([]byte(got), &text) == nil {
			got = text
		}
	}
	return slices.ContainsFunc(v.texts, func(text string) bool { return meaning(text) == meaning(got) })
}

var (
	jsonNumber = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$`)
	// idleZeros finds what a time can end in without a change: zeros of a fraction, and UTC.
	idleZeros = regexp.MustCompile(`(:\d\d)(?:\.0+|(\.\d*[1-9])0*)?(?:\+00)?( BC)?$`)
)

// meaning returns the same text for all spellings of a number, a time or a JSON document.
func meaning(value any) string {
	var parts []string
	switch v := value.(type) {
	case json.Number:
		return meaning(string(v))
	case []any:
		for _, item := range v {
			parts = append(parts, meaning(item))
		}
	case map[string]any:
		for name, item := range v {
			parts = append(parts, name+":"+meaning(item))
		}
		slices.Sort(parts)
	case string:
		if jsonNumber.MatchString(v) {
			n, _ := new(big.Rat).SetString(v)
			return n.String()
		}
		decoder := json.NewDecoder(strings.NewReader(v))
		decoder.UseNumber()
		if strings.IndexAny(v, `[{"`) == 0 && decoder.Decode(&value) == nil {
			return meaning(value)
		}
		return strings.Replace(idleZeros.ReplaceAllString(v, "$1$2$3")+" ", " 00:00:00 ", " ", 1)
	default:
		return fmt.Sprint(v)
	}
	return fmt.Sprintf("%T%q", value, parts)
}
