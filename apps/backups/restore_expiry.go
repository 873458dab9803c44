package backups

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
)

// tombstoneMillisDefault is Kafka's delete.retention.ms. A backup does not have its cluster's.
const tombstoneMillisDefault = 24 * 60 * 60 * 1000

// expiry is what the limits of a topic do to its restored records.
type expiry struct {
	// pause is 0 unless records or tombstones would expire before its end.
	pause time.Duration
	// byAge has a clause for each limit of age that records have passed.
	byAge []string
	// warnings are about the limits that no pause holds.
	warnings []string
}

// planExpiry gives topics their pauses, and warns of the records that expire.
func (r *restoration) planExpiry(targets []*target, all []contents, defaults backup.Retention) {
	_, isChosen := r.Configs[protocol.RetentionPausedUntil]
	mayPause := !r.AllowExpiry && !isChosen
	for i, t := range targets {
		e := expiryOf(t.Name, t.Configs, defaults, all[i])
		row := &r.result.Topics[t.row]
		if mayPause {
			row.RetentionPauseMillis = e.pause.Milliseconds()
		}
		for _, clause := range e.byAge {
			if row.RetentionPauseMillis > 0 {
				r.warnf("%s; that begins %s after the restore. To keep them, set retention.ms=-1 or a stream's "+
					"max_age=0 before then", clause, text.MillisInWords(row.RetentionPauseMillis))
			} else {
				r.warnf("%s%s", clause, keepingAdvice("retention.ms"))
			}
		}
		r.result.Warnings = append(r.result.Warnings, e.warnings...)
	}
}

func keepingAdvice(limit string) string {
	return ": to keep them, restore it with --config " + limit + "=-1, after deleting it if it exists"
}

func expiryOf(topic string, configs map[string]string, defaults backup.Retention, c contents) (e expiry) {
	if c.bytes == 0 {
		return e
	}
	stream, isBucket := streamOf(configs), setting.IsBucket(topic, configs["nats.subjects"])
	if stream.MaxAge > 0 {
		e.addAge(topic, isBucket, "max_age", stream.MaxAge.Milliseconds(), c)
	}
	if stream.AllowsTTL {
		e.warnings = append(e.warnings, fmt.Sprintf("the stream %s deletes the messages whose own TTL has passed: "+
			"to read them, restore it with --topic %[1]s=NEW", topic))
	}
	policy, millis := cmp.Or(configs["cleanup.policy"], defaults.Policy), int64(-1)
	deletes := strings.Contains(policy, "delete")
	if deletes {
		millis = limitOf(configs, "retention.ms", defaults.Millis)
	}
	if millis >= 0 {
		e.addAge(topic, isBucket, "retention", millis, c)
	}
	if e.pause == 0 && strings.Contains(policy, "compact") {
		kept := limitOf(configs, "delete.retention.ms", tombstoneMillisDefault)
		e.pause = protocol.TombstonePause(topic, isBucket, c.age, kept, millis)
	}
	if !deletes {
		return e
	}
	if bytes := limitOf(configs, "retention.bytes", defaults.Bytes); bytes >= 0 && c.bytes > bytes {
		e.warnings = append(e.warnings, topic+" has more than its retention.bytes, and can delete its oldest records"+
			unfinishedJobs(c.queues, false)+keepingAdvice("retention.bytes"))
	}
	return e
}

func (e *expiry) addAge(topic string, isBucket bool, limit string, millis int64, c contents) {
	pause, oldest := protocol.RetentionPause(topic, isBucket, millis), max(c.age, c.oldest)
	if (oldest + pause).Milliseconds() <= millis {
		return
	}
	e.pause = max(e.pause, pause)
	// Records that arrive now still need the pause: a short disk deletes by timestamps.
	if oldest.Milliseconds() <= millis || (c.arrivesNow && limit == "retention") {
		return
	}
	clause := "some records are older than the %s of %s, which deletes them"
	if c.age.Milliseconds() > millis {
		clause = "the backup is older than the %s of %s, which deletes its records"
	}
	e.byAge = append(e.byAge, fmt.Sprintf(clause, limit, topic)+unfinishedJobs(c.queues, limit == "retention"))
}
