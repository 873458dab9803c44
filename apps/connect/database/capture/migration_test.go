package capture

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// newTestOptions takes settings between blanks.
func newTestOptions(t *testing.T, settings string) *Options {
	t.Helper()
	values := map[string]string{"topic.prefix": "live"}
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		values[name] = value
	}
	config, err := connect.NewConfig(append(Settings("SCHEMA"),
		connect.Setting{Name: "snapshot.mode", Default: "initial"},
		connect.Setting{Name: connect.AcceptLossSetting}, connect.Setting{Name: "transforms", Kind: connect.List},
		connect.Setting{Name: "transforms.*"}, connect.Setting{Name: "predicates.*"}), values)
	losses, ofLosses := connect.NewLosses(config)
	o, ofOptions := NewOptions(&connect.Task{Config: config, Losses: losses}, "SCHEMA")
	if err := errors.Join(err, ofLosses, ofOptions); err != nil {
		t.Fatal(err)
	}
	return o
}

func TestMigrationsAreRepairedOrStop(t *testing.T) {
	const (
		outbox  = "transforms=o transforms.o.type=io.debezium.transforms.outbox.EventRouter "
		byTopic = outbox + "transforms.o.predicate=p predicates.p.type=TopicNameMatches predicates.p.pattern="
		// after puts another transform before the router, and forOthers negates the predicate for it.
		after     = "transforms=t,o transforms.t.type="
		forOthers = "transforms.t.predicate=p transforms.t.negate=true"

		values  = tablestatus.MissingValues
		rows    = tablestatus.MissingRows
		deletes = tablestatus.MissingDeletes
	)
	for _, c := range []struct {
		kind                  ChangeKind
		table, settings, want string
	}{
		{ColumnKept, "", "", ""},
		{ColumnAdded, "keyless", "", ""},
		{NotUnderstood, "", "", "read"},
		{ChangeKind(99), "keyless", "", "stop"},
		{ValuesChanged, "keyless", "accept.loss=shop.a", values},
		{ValuesChanged, "keyless", "accept.loss=shop.b", "stop"},
		{ValuesChanged, "keyless", "snapshot.altered.tables=false", values},
		{ValuesChanged, "", "snapshot.added.defaults=false", "read"},
		{ColumnRenamed, "", "snapshot.altered.tables=false", values},
		{ColumnRenamed, "", "snapshot.altered.tables=false snapshot.added.defaults=true", "read"},
		{ColumnReplaced, "", "snapshot.mode=schema_only", values},
		{ColumnReplaced, "", "snapshot.include.collection.list=shop.b", values},
		{DefaultAdded, "", "", "read"},
		{DefaultAdded, "keyless", "", "stop"},
		{DefaultAdded, "", "snapshot.added.defaults=false", values},
		{DefaultAdded, "", "snapshot.altered.tables=false", values},
		{DefaultAdded, "", outbox, ""},
		{RowsRemoved, "keyless", outbox, ""},
		{ValuesChanged, "", outbox + "snapshot.altered.tables=true", "read"},
		{ValuesChanged, "", byTopic + "live.shop.a", ""},
		{ValuesChanged, "", byTopic + "live.shop.outbox", "read"},
		{ValuesChanged, "", byTopic + "live.shop.outbox transforms.o.negate=true", ""},
		{ValuesChanged, "", byTopic + "x predicates.p.type=HasHeaderKey", "read"},
		{ValuesChanged, "", byTopic + "x predicates.p.type=RecordIsTombstone", "read"},
		{ValuesChanged, "", byTopic + "x predicates.p.type=RecordIsTombstone transforms.o.negate=true", ""},
		{ValuesChanged, "", byTopic + "( transforms.o.negate=true", "read"},
		{ValuesChanged, "", byTopic + "live.shop.a " + after + "RegexRouter", "read"},
		{ValuesChanged, "", byTopic + "live.shop.a " + after + "ExtractTopic$Value", "read"},
		{ValuesChanged, "", byTopic + "live.shop.a " + after + "RegexRouter " + forOthers, ""},
		{ValuesChanged, "", outbox + after + "RegexRouter", ""},
		{ValuesChanged, "", outbox + after + "ExtractNewRecordState", "read"},
		{RowsAdded, "", "", "read"},
		{RowsAdded, "keyless", "", "stop"},
		{RowsAdded, "keyless", "accept.loss=shop.a", rows},
		{TableGone, "keyless", "", deletes},
		{TableEmptied, "keyless", "snapshot.mode=no_data", "truncate"},
		{TableEmptied, "compacted", "", "stop"},
		{RowsRemoved, "", "", "truncate read"},
		{RowsRemoved, "keyless", "", "stop"},
		{RowsRemoved, "compacted", "", "stop"},
		{RowsRemoved, "", "snapshot.mode=no_data", "stop"},
		{RowsRemoved, "", overridesSetting + "=shop.a " + overridesSetting + ".shop.a=query", "stop"},
		{RowsRemoved, "", "skipped.operations=t", deletes},
		{RowsRemoved, "", "skipped.operations=u,d", deletes},
		{RowsRemoved, "", "snapshot.altered.tables=false", deletes},
		{KeyChanged, "", "", "truncate read"},
		{KeyChanged, "", "skipped.operations=t", "stop"},
		{KeyRedeclared, "", "", ""},
		{KeyRedeclared, "compacted", "", "stop"},
		{KeyRedeclared, "compacted", "accept.loss=shop.a", deletes},
	} {
		v := newTestOptions(t, c.settings).Judge(Migration{Table: "shop.a", HasKey: c.table != "keyless",
			IsCompacted: c.table == "compacted", Changes: []Change{c.kind.OfColumn("x")}})
		if got := describeVerdict(v); got != c.want {
			t.Errorf("%+v: got %q of %+v", c, got, v)
		}
	}
}

// describeVerdict returns a verdict's actions, and the loss that its notes put in the status.
func describeVerdict(v Verdict) string {
	details := map[string]string{}
	task := &connect.SourceTask{Task: connect.Task{Report: func(name, value string) { details[name] = value }}}
	for _, n := range v.Notes {
		new(Notes).Add(task, n)
	}
	loss, _ := tablestatus.Loss.Gravest(details)
	_, stops := errors.AsType[*connect.LossError](v.Stop)
	parts := []string{map[bool]string{true: "stop"}[stops], map[bool]string{true: "truncate"}[v.Truncates],
		map[bool]string{true: "read"}[v.ReadsAgain], loss}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " ")
}
