package backups

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

func TestOldRecordsGetAPauseOrStopTheRestore(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		topic, retention string
		subjects         string
		oldest           time.Duration
		level            message.Level
		allows           bool
		pause            time.Duration
		isRefused        bool
	}{
		{topic: "t", oldest: 5 * day, level: 7},
		{topic: "t", oldest: 7*day - time.Hour, level: 7, pause: day},
		{topic: "t", oldest: 9 * day, level: 7, pause: day},
		{topic: "t", oldest: 9 * day, level: 7, allows: true},
		{topic: "t", oldest: 9 * day, level: 6, isRefused: true},
		{topic: "t", oldest: 9 * day, level: 6, allows: true},
		{topic: "t", oldest: 7*day - time.Hour, level: 6},
		{topic: "t", retention: "3600000", oldest: day, level: 7, pause: time.Hour},
		{topic: "t", retention: "1000", oldest: day, level: 7, pause: 10 * time.Minute},
		{topic: "t", retention: "9223372036854775807", oldest: day, level: 7},
		{topic: "t", retention: "-1", oldest: 9 * day, level: 6},
		{topic: "KV_locks", subjects: "$KV.locks.>", oldest: 9 * day, level: 7},
		{topic: "KV_locks", subjects: "$KV.locks.>", oldest: 9 * day, level: 6},
		{topic: "KV_orders", oldest: 9 * day, level: 7, pause: day},
		{topic: "OBJ_files", subjects: "$O.files.C.>", oldest: 9 * day, level: 7, pause: day},
	} {
		r := &restoration{RestoreOptions: RestoreOptions{AllowExpiry: c.allows},
			cluster: &restoring.Cluster{Level: c.level}, result: Restored{Topics: []RestoredTopic{{}}}}
		topic := &target{}
		topic.Name = c.topic
		topic.Configs = map[string]string{"retention.ms": c.retention, "nats.subjects": c.subjects}
		err := r.planExpiry([]*target{topic}, []contents{{oldest: c.oldest, bytes: 1}},
			backup.Retention{Millis: (7 * day).Milliseconds(), Bytes: -1, Policy: "delete"})
		pause := time.Duration(r.result.Topics[0].RetentionPauseMillis) * time.Millisecond
		if pause != c.pause || c.isRefused != (err != nil && strings.Contains(err.Error(), "--allow-expiry")) {
			t.Errorf("%+v: the pause is %v, and the error %v", c, pause, err)
		}
	}
}
