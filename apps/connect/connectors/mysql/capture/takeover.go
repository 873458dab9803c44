package capture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	definitionsSetting = "takeover.definitions"
	// inheritedBytesMax stays below the largest request for offsets.
	inheritedBytesMax = 15 << 20
)

func takeoverSetting() connect.Setting {
	return core.Choice(definitionsSetting, "Where a takeover gets the definitions of tables.", "history", "catalog")
}

func dialTask(ctx context.Context, t *connect.Task) (*options, *mysql.Conn, error) {
	o, err := newOptions(t)
	if err != nil {
		return nil, nil, err
	}
	db, err := o.connect(ctx)
	return o, db, err
}

// listTopics is [connect.JavaClass.Topics].
func listTopics(ctx context.Context, t *connect.Task) ([]string, error) {
	o, db, err := dialTask(ctx, t)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	topics := append(o.OtherTopics(), o.Prefix)
	rows, err := db.Query(ctx, "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES")
	for _, row := range rows {
		if name := (schema.Name{Database: row.Text(0), Table: row.Text(1)}); o.captures(name) {
			topics = append(topics, o.TopicName(o.Prefix, name.Database, name.Table))
		}
	}
	return topics, err
}

// inherit returns Debezium's offset as it is, with the definitions that its history has there.
func inherit(ctx context.Context, t *connect.Takeover) ([]connect.Offset, error) {
	o, db, err := dialTask(ctx, &t.Task)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	offsets := []connect.Offset{{Partition: o.partition(), Position: t.Position(o.partition())}}
	at, err := o.checkInherited(ctx, db, offsets[0].Position)
	if err != nil || o.Text(definitionsSetting) == "catalog" {
		return offsets, err
	}
	server, err := schema.ReadServer(schema.On(ctx, db))
	if err != nil {
		return nil, err
	}
	definitions, err := o.importHistory(ctx, t, server, at)
	if err != nil {
		return nil, fmt.Errorf("%w; if no table was altered since Debezium's offset, add --set %s=catalog, "+
			"with which BOOLEAN columns are numbers", err, definitionsSetting)
	}
	return append(offsets, definitions...), nil
}

// checkInherited refuses an offset that cannot be continued. Debezium must then keep running, since
// it could not start there again either.
func (o *options) checkInherited(ctx context.Context, db *mysql.Conn, stored connect.Fields) (position, error) {
	at, err := parsePosition(stored)
	switch {
	case stored == nil:
		return at, fmt.Errorf("none is for the topic.prefix %s", o.Prefix)
	case core.UnfinishedSnapshot(stored) == "initial":
		return at, errors.New("they are within Debezium's snapshot: wait until it has ended, and a change is captured")
	case err != nil:
		return at, err
	}
	log, err := o.openLog(ctx, db)
	if err == nil {
		err = log.resume(ctx, new(at))
	}
	if gapOf(err) != "" {
		err = fmt.Errorf("%w: if Debezium still runs, change a captured row so that it commits a newer offset", err)
	}
	return at, err
}

func (o *options) importHistory(ctx context.Context, t *connect.Takeover, server *schema.Server, at position,
) ([]connect.Offset, error) {
	topic, err := historyTopic(t.Config)
	if err != nil {
		return nil, err
	}
	history, err := schema.NewHistory(server, o.Prefix, o.follows, nil)
	if err != nil {
		return nil, err
	}
	replay := &historyReplay{history: history, prefix: o.Prefix, until: at}
	if err := t.ReadTopic(ctx, topic, replay.add); err != nil {
		return nil, fmt.Errorf("reading the schema history in %s: %w", topic, err)
	}
	if history.IsEmpty() {
		return nil, fmt.Errorf("the schema history in %s has no definitions for %s up to the offset", topic, o.Prefix)
	}
	var offsets []connect.Offset
	for _, offset := range history.Offsets() {
		if offset.Position != nil {
			offsets = append(offsets, offset)
		}
	}
	if encoded, _ := json.Marshal(offsets); len(encoded) > inheritedBytesMax {
		return nil, errors.New("the definitions in the schema history are larger than 15 MiB")
	}
	return offsets, nil
}

// historyTopic reads the settings of Debezium 2 and newer, or else those of Debezium 1.
func historyTopic(c connect.Config) (string, error) {
	for _, setting := range []string{"schema.history.internal", "database.history"} {
		class, topic := strings.TrimSpace(c.Text(setting)), strings.TrimSpace(c.Text(setting+".kafka.topic"))
		if class != "" && !strings.Contains(class, "Kafka") {
			return "", fmt.Errorf("only a schema history in a topic can be read, and %s is %s", setting, class)
		}
		if topic != "" {
			return topic, nil
		}
	}
	return "", errors.New("schema.history.internal.kafka.topic does not name the schema history")
}
