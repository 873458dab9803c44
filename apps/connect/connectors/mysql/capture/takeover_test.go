package capture

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestHistoryIsReplayedOnceUpToTheOffset(t *testing.T) {
	const add = "ALTER TABLE t ADD "
	records := [][3]string{
		{"p", `"file": "b.08", "pos": 100, "gtids": "0-1-1", "snapshot": true`, "CREATE TABLE t (a int)"},
		{"other", `"file": "b.08", "pos": 150`, add + "x int"},
		{"p", `"file": "b.08", "pos": 200, "gtids": "0-1-2", "event": 1`, add + "b int"},
		{"p", `"file": "b.09", "pos": 100, "gtids": "0-1-3", "event": 1`, add + "c int"},
		{"p", `"file": "b.08", "pos": 200, "gtids": "0-1-2", "event": 1`, add + "b int"},
	}
	for offset, want := range map[string]int{
		`{"file": "b.08", "pos": 100}`:                               1,
		`{"file": "b.08", "pos": 200, "gtids": "0-1-2"}`:             1,
		`{"file": "b.08", "pos": 200, "gtids": "0-1-2", "event": 1}`: 2,
		`{"file": "b.09", "pos": 4}`:                                 2,
		`{"file": "b.01", "pos": 4, "gtids": "0-2-4"}`:               3,
	} {
		history, _ := schema.NewHistory(&schema.Server{}, "p", func(string) bool { return true }, nil)
		replay := historyReplay{history: history, prefix: "p"}
		err := json.Unmarshal([]byte(offset), &replay.until)
		for i := 0; err == nil && i < len(records); i++ {
			err = replay.add(fmt.Appendf(nil, `{"source": {"server": %q}, "position": {%s}, "databaseName": "d", "ddl": %q}`,
				records[i][0], records[i][1], records[i][2]))
		}
		if got := history.Table(schema.Name{Database: "d", Table: "t"}); err != nil || len(got.Columns) != want {
			t.Errorf("at %s the table is %+v (%v), want %d columns", offset, got, err, want)
		}
	}
}

func TestHistoryTopicHasTwoNames(t *testing.T) {
	for want, values := range map[string]map[string]string{
		"old": {"database.history.kafka.topic": "old"},
		"new": {"database.history.kafka.topic": "old", "schema.history.internal.kafka.topic": "new"},
		"":    {"database.history.kafka.topic": "old", "database.history": "FileDatabaseHistory"},
	} {
		c, _ := connect.NewConfig(ignoredSettings(), values)
		if got, err := historyTopic(c); got != want || (err != nil) != (want == "") {
			t.Errorf("%v gives %q (%v)", values, got, err)
		}
	}
}
