package backups

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/backup"
)

func TestOldRecordsGetAPause(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		topic, retention string
		subjects         string
		oldest           time.Duration
		allows           bool
		pause            time.Duration
	}{
		{topic: "t", oldest: 5 * day},
		{topic: "t", oldest: 7*day - time.Hour, pause: day},
		{topic: "t", oldest: 9 * day, pause: day},
		{topic: "t", oldest: 9 * day, allows: true},
		{topic: "t", retention: "3600000", oldest: day, pause: time.Hour},
		{topic: "t", retention: "1000", oldest: day, pause: 10 * time.Minute},
		{topic: "t", retention: "9223372036854775807", oldest: day},
		{topic: "KV_locks", subjects: "$KV.locks.>", oldest: 9 * day},
		{topic: "KV_orders", oldest: 9 * day, pause: day},
		{topic: "OBJ_files", subjects: "$O.files.C.>", oldest: 9 * day, pause: day},
	} {
		r := &restoration{RestoreOptions: RestoreOptions{AllowExpiry: c.allows},
			result: Restored{Topics: []RestoredTopic{{}}}}
		topic := &target{}
		topic.Name = c.topic
		topic.Configs = map[string]string{"retention.ms": c.retention, "nats.subjects": c.subjects}
		r.planExpiry([]*target{topic}, []contents{{oldest: c.oldest, bytes: 1}},
			backup.Retention{Millis: (7 * day).Milliseconds(), Bytes: -1, Policy: "delete"})
		pause := time.Duration(r.result.Topics[0].RetentionPauseMillis) * time.Millisecond
		if pause != c.pause {
			t.Errorf("%+v: the pause is %v", c, pause)
		}
	}
}
