//go:build integration

package sync

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// route is the pipeline that a seed has drawn.
type route struct {
	// source and target are products. A target can also be a file.
	source, target string
	// names is troupe, or else whose JDBC sink follows a source with Java's class name.
	names string
	// A story that is not hard has only ordinary values and migrations.
	isPolled, isAvro, isHard bool
}

func drawRoute(source string, seed uint64) route {
	random := rand.New(rand.NewPCG(seed, uint64(len(source))))
	targets := append(slices.Repeat([]string{"postgres", "mysql"}, 8), "file", "file", "iceberg")
	return route{source: source, target: targets[random.IntN(len(targets))],
		names:    []string{"troupe", "troupe", "confluent", "debezium"}[random.IntN(4)],
		isPolled: random.IntN(4) == 0, isAvro: random.IntN(3) == 0, isHard: random.IntN(10) < 3}
}

func (r route) isJava() bool { return r.names != "troupe" }

func when[T any](condition bool, yes, no T) T {
	if condition {
		return yes
	}
	return no
}

func (r route) String() string {
	return fmt.Sprintf("%s %s of %s to %s, %s, %s", when(r.isHard, "hard", "ordinary"),
		when(r.isPolled, "polling", "capture"), r.source, r.target, r.names, when(r.isAvro, "Avro", "JSON"))
}

func (r route) converters(registry string) (settings []string) {
	for _, part := range []string{"key", "value"} {
		if r.isAvro {
			settings = append(settings, part+".converter.schema.registry.url="+registry,
				part+".converter="+when(r.isJava(), "io.confluent.connect.avro.", "")+"AvroConverter")
		} else if r.isJava() {
			settings = append(settings, part+".converter=org.apache.kafka.connect.json.JsonConverter")
		}
	}
	return settings
}

// topic returns the topic of a table.
func (r route) topic(source *database, table string) string {
	if r.isPolled {
		return source.name + "_" + table
	}
	return source.name + "." + when(source.isPostgres(), "public", source.name) + "." + table
}

// sourceSettings has what a user must write, and short intervals.
func (r route) sourceSettings(d *database) []string {
	if r.isPolled {
		return append(slices.Clone(d.sink), "topic.prefix="+r.topic(d, ""), "mode=timestamp+incrementing",
			"connector.class="+when(r.isJava(), "io.confluent.connect.jdbc.JdbcSourceConnector", "JdbcSource"),
			"timestamp.column.name="+changeTime, "incrementing.column.name=id", "poll.interval.ms=400",
			when(d.isPostgres(), "schema.pattern=public", "catalog.pattern="+d.name))
	}
	settings := append(slices.Clone(d.source), "topic.prefix="+d.name)
	if d.isPostgres() {
		settings = append(settings, "publish.via.partition.root=true")
	}
	if r.isJava() {
		settings = append(settings, "connector.class=io.debezium.connector."+map[string]string{
			"postgres": "postgresql.PostgresConnector", "mysql": "mysql.MySqlConnector",
			"mariadb": "mariadb.MariaDbConnector"}[r.source])
	}
	return settings
}

// sinkSettings has what a user must write for a copy.
func (r route) sinkSettings(source, target *database) []string {
	settings := append(slices.Clone(target.sink), "topics.regex="+source.name+"[._].*")
	add := func(always, forPolling, forCapture string) []string {
		return append(settings, strings.Fields(always+" "+when(r.isPolled, forPolling, forCapture))...)
	}
	switch {
	case r.target == "file":
		return add("", "transforms=t transforms.t.type=InsertField$Value transforms.t.topic.field=_topic", "")
	case r.target == "iceberg":
		return add("", "iceberg.tables.default-id-columns=id", "")
	case r.names == "confluent":
		return add("connector.class=io.confluent.connect.jdbc.JdbcSinkConnector auto.create=true auto.evolve=true "+
			"insert.mode=upsert", "pk.mode=record_value pk.fields=id",
			"pk.mode=record_key delete.enabled=true truncate.enabled=true")
	case r.names == "debezium":
		return add("connector.class=io.debezium.connector.jdbc.JdbcSinkConnector schema.evolution=basic "+
			"insert.mode=upsert", "primary.key.mode=record_value primary.key.fields=id",
			"primary.key.mode=record_key delete.enabled=true truncate.enabled=true")
	}
	return add("auto.create=true auto.evolve=true", "insert.mode=upsert pk.mode=record_value pk.fields=id", "")
}

// locate sets the names under which the copies of a source's tables are read, and their decoder.
func (r route) locate(source, target *database) {
	from := target.from
	target.from = func(table string) string {
		switch topic := r.topic(source, table); {
		case r.target == "file":
			return when(r.isPolled, topic, table)
		case r.isPolled || r.target == "iceberg" || r.names == "debezium":
			return from(strings.ReplaceAll(topic, ".", "_"))
		case target.isPostgres() && !source.isPostgres():
			return source.name + "." + from(table)
		}
		return from(table)
	}
	if r.target == "file" {
		target.decode = r.decodeJSON
	} else if r.target != "iceberg" && r.names == "confluent" {
		target.decode = r.decodeTime
	}
}

// decodeTime reads the numbers that stand for dates and times in Debezium's format.
func (r route) decodeTime(of column, stored string) string {
	n, err := strconv.ParseInt(stored, 10, 64)
	if err != nil {
		return stored
	}
	micros := when(of.digits <= 3 || (r.isPolled && r.isJava()), 1000*n, n)
	switch kind, _, _ := strings.Cut(of.kind, " "); kind {
	case "date":
		return time.Unix(n*24*60*60, 0).UTC().Format(time.DateOnly)
	case "timestamp", "datetime":
		return time.UnixMicro(micros).UTC().Format("2006-01-02 15:04:05.000000")
	case "time":
		sign, micros := when(n < 0, "-", ""), max(micros, -micros)
		return fmt.Sprintf("%s%02d:%02d:%02d.%06d", sign, micros/3600e6, micros/60e6%60, micros/1e6%60, micros%1e6)
	}
	return stored
}

// decodeJSON reads a value of the file sink.
func (r route) decodeJSON(of column, stored string) string {
	switch of.kind {
	case "bytea", "varbinary":
		if content, err := base64.StdEncoding.DecodeString(stored); err == nil {
			return hex.EncodeToString(content)
		}
	case "numeric":
		var unscaled struct {
			Scale int
			Value []byte
		}
		if json.Unmarshal([]byte(stored), &unscaled) == nil && len(unscaled.Value) > 0 {
			n := new(big.Int).SetBytes(unscaled.Value)
			if unscaled.Value[0] >= 0x80 {
				n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled.Value))))
			}
			return fmt.Sprintf("%ve%d", n, -unscaled.Scale)
		}
	}
	return r.decodeTime(of, stored)
}

// newFile returns a target whose tables are the lines of a file, folded by their column id.
func newFile(path string) *database {
	return &database{product: "file", sink: []string{"connector.class=FileStreamSink", "file=" + path},
		query: func(sql string) (result, error) {
			content, err := os.ReadFile(path)
			if err != nil {
				return result{}, err
			}
			return fold(content, strings.TrimPrefix(sql, "SELECT * FROM "))
		}}
}

type jsonRow = map[string]json.RawMessage

// fold applies the change events of a table, or the polled rows of a topic.
func fold(lines []byte, table string) (r result, err error) {
	rows := map[string]jsonRow{}
	for line := range bytes.Lines(lines) {
		if !bytes.Contains(line, []byte(`"`+table+`"`)) {
			continue
		}
		var event struct {
			Op            string
			Before, After jsonRow
			Source        struct{ Connector, Table string }
		}
		if err := json.Unmarshal(line, &event); err != nil {
			return r, err
		}
		switch {
		case event.Op == "":
			err = json.Unmarshal(line, &event.After)
			rows[string(event.After["id"])] = event.After
		case event.Source.Table != table:
		case event.Op == "t":
			clear(rows)
		case event.Op == "d":
			delete(rows, string(event.Before["id"]))
		default:
			id := string(event.After["id"])
			for name, value := range event.After {
				isUnchanged := event.Source.Connector == "postgresql" && string(value) == `"`+placeholder+`"`
				if old := rows[id][name]; old != nil && event.Op == "u" && isUnchanged {
					event.After[name] = old
				}
			}
			delete(rows, string(event.Before["id"])) // a table without a key can change it
			rows[id] = event.After
		}
		if err != nil {
			return r, err
		}
	}
	names := jsonRow{}
	for _, row := range rows {
		maps.Copy(names, row)
	}
	r.addObject(names)
	for _, row := range rows {
		for name := range names {
			if row[name] == nil {
				row[name] = json.RawMessage("null")
			}
		}
		row["_row"] = json.RawMessage("1")
		r.addObject(row)
	}
	return r, nil
}
