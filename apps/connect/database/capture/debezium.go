package capture

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Unsupported and NeedsJava are reasons to refuse a setting of Debezium.
const (
	Unsupported = "it is not supported: " + connect.AdviceJavaWorker
	NeedsJava   = "it needs Java code: " + connect.AdviceJavaWorker
)

// DebeziumSettings returns those that all of Debezium's classes add to [Settings]. The ones that
// tune Java are ignored. The ones that change data, and are not implemented, are refused.
func DebeziumSettings() []connect.Setting {
	ignored := connect.Ignored("poll.dispatch.interval.ms", "queue.provider.type", "snapshot.max.threads.multiplier",
		"legacy.snapshot.max.threads", "snapshot.tables.order.by.row.count", "snapshot.mode.*",
		"snapshot.custom.class", "snapshot.locking.mode.custom.name", "snapshot.query.mode.custom.name",
		"incremental.snapshot.allow.schema.changes", "incremental.snapshot.watermarking.strategy", "read.only",
		"signal.poll.interval.ms", "signal.emit.*", "signal.kafka.*", "signal.consumer.*", "signal.file",
		"notification.*", "connection.validation.timeout.ms", "executor.shutdown.timeout.ms", "openlineage.*",
		"custom.sanitize.pattern", "guardrail.collections.max", "statistics.metrics.enabled", "memory.management.*",
		"internal.*", "database.connection.timeout.ms", "database.connectTimeout", "database.socketTimeout",
		"database.loginTimeout")
	return slices.Concat(ignored, connect.Refused(NeedsJava, "converters"), []connect.Setting{
		{Name: "sanitize.field.names", Kind: connect.Boolean, Default: "false", Doc: "The former name of field.name.adjustment.mode=avro."},
		{Name: "transaction.metadata.factory", Default: "io.debezium.pipeline.txmetadata.DefaultTransactionMetadataFactory", Refusal: NeedsJava},
		{Name: "snapshot.query.mode", Default: "select_all", Refusal: NeedsJava},
		{Name: "source.struct.version", Default: "v2", Refusal: Unsupported},
		{Name: "transaction.topic", Refusal: "use topic.transaction, which has the part of the name after topic.prefix"},
		{Name: "include.schema.comments", Default: "false", Refusal: Unsupported},
		{Name: "guardrail.collections.limit.action", Default: "warn", Refusal: Unsupported},
		{Name: "notification.enabled.channels", Kind: connect.List, Choices: []string{"log", "jmx"}, Doc: "Progress is in the task's status."},
	})
}

// UnfinishedSnapshot returns the kind of snapshot that Debezium was stopped in, or "".
func UnfinishedSnapshot(f connect.Fields) string {
	switch kind := strings.ToLower(fmt.Sprint(f["snapshot"])); {
	case f["snapshot"] == nil, kind == "false", f["snapshot_completed"] == true, f["last_snapshot_record"] == true:
		return ""
	case kind == "blocking", kind == "incremental":
		return kind
	}
	return "initial"
}

// Inherit begins again the incremental snapshots in an offset of Debezium. It calls reject for the
// snapshots of signals that it cannot continue.
func (q *Requests[ID, B]) Inherit(offset connect.Fields, l Captured[ID], reject func(id, cause string)) {
	if UnfinishedSnapshot(offset) == "blocking" {
		reject("Debezium's blocking snapshot", "it was interrupted, so send its signal again")
	}
	pending := offset.Text("incremental_snapshot_collections")
	var tables []struct {
		Name   string `json:"incremental_snapshot_collections_id"`
		Filter string `json:"incremental_snapshot_collections_additional_condition"`
		Key    string `json:"incremental_snapshot_collections_surrogate_key"`
	}
	if pending != "" && json.Unmarshal([]byte(pending), &tables) != nil {
		reject("Debezium's incremental snapshot", "it was interrupted, so send its signal again")
	}
	for _, t := range tables {
		d := signalData{Tables: []string{t.Name}, Condition: t.Filter, SurrogateKey: t.Key}
		if err := q.execute(d, "takeover", l); err != nil {
			reject("Debezium's incremental snapshot", err.Error())
		}
	}
}
