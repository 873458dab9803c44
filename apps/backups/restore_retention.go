package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// planRetention keeps the cluster's defaults from deleting what those of the backup's cluster kept.
// It warns of a topic that deletes records at once anyway.
func (r *restoration) planRetention(ctx context.Context, a additions) error {
	was, is := r.catalog.Retention, r.cluster.Retention
	// A default that the restore adds is the one that the backup's cluster had.
	if a.setsDefault("log.retention.ms") {
		is.Millis = was.Millis
	}
	if a.setsDefault("log.retention.bytes") {
		is.Bytes = was.Bytes
	}
	if a.setsDefault("log.cleanup.policy") {
		is.Policy = was.Policy
	}
	targets := filter(r.targets, func(t *target) bool { return t.Name != message.SchemasTopic })
	for _, t := range targets {
		keep := func(name string, value, stricter string) {
			if _, own := t.Configs[name]; !own {
				t.Configs[name] = value
				r.warnf("%s gets %s=%s, as it had by default, since this cluster's default is %s", t.Name, name, value, stricter)
			}
		}
		keepLimit := func(name string, was, is int64) {
			if is >= 0 && (was < 0 || was > is) {
				keep(name, strconv.FormatInt(was, 10), strconv.FormatInt(is, 10))
			}
		}
		if is.Policy != was.Policy {
			keep("cleanup.policy", was.Policy, is.Policy)
		}
		if strings.Contains(cmp.Or(t.Configs["cleanup.policy"], is.Policy), "delete") {
			keepLimit("retention.ms", was.Millis, is.Millis)
			keepLimit("retention.bytes", was.Bytes, is.Bytes)
		}
		if err := r.keepStreamMessages(t); err != nil {
			return err
		}
	}
	warnings := make([][]string, len(targets))
	err := inParallel(ctx, len(targets), r.Parallel, func(_ context.Context, _, i int) error {
		c, err := r.measure(targets[i], time.Now())
		warnings[i] = losses(targets[i].Name, targets[i].Configs, is, c)
		return err
	})
	r.result.Warnings = append(r.result.Warnings, slices.Concat(warnings...)...)
	return err
}

// keepStreamMessages removes the max_age of a stream if --config asks for keeping all records. The
// stream deletes by that, whatever the topic's retention is.
func (r *restoration) keepStreamMessages(t *target) error {
	age := streamOf(t.Configs).MaxAge
	if age == 0 || limitOf(r.Configs, "retention.ms", 0) >= 0 {
		return nil
	}
	var definition, stream map[string]json.RawMessage
	err := json.Unmarshal([]byte(t.Configs["nats.stream"]), &definition)
	if err := cmp.Or(err, json.Unmarshal(definition["config"], &stream)); err != nil {
		return fmt.Errorf("the stream %s: %w", t.Name, err)
	}
	stream["max_age"] = json.RawMessage("0")
	definition["config"], _ = json.Marshal(stream) // both were read from JSON
	changed, _ := json.Marshal(definition)
	t.Configs["nats.stream"] = string(changed)
	r.warnf("the stream %s gets no max_age instead of %s, so that it keeps its messages", t.Name, text.Duration(age))
	return nil
}

// streamLimits are the settings by which a stream deletes messages as time passes.
type streamLimits struct {
	MaxAge    time.Duration `json:"max_age"`
	AllowsTTL bool          `json:"allow_msg_ttl"`
}

func streamOf(configs map[string]string) streamLimits {
	var definition struct{ Config streamLimits }
	_ = json.Unmarshal([]byte(configs["nats.stream"]), &definition) // without one there are no limits
	return definition.Config
}

func limitOf(configs map[string]string, name string, byDefault int64) int64 {
	limit, err := strconv.ParseInt(strings.TrimSpace(configs[name]), 10, 64)
	if err != nil {
		return byDefault
	}
	return limit
}

// contents is what a backup has of a topic, as far as retention is concerned.
type contents struct {
	// age is that of the backup, and oldest that of the first records that can be deleted.
	age, oldest time.Duration
	// bytes is the size of the largest partition.
	bytes int64
	// queues has the settings of its share groups.
	queues []backup.Config
}

// measure reads the first batch of a stream with a max_age, since it deletes single messages.
func (r *restoration) measure(t *target, now time.Time) (c contents, err error) {
	c.age = now.Sub(r.catalog.Time)
	c.queues = r.queueSettings(t)
	for _, p := range partitionsOf([]*target{t}) {
		if !p.tier().HasRecords() {
			continue
		}
		millis := p.tier().OldestMillis
		if streamOf(t.Configs).MaxAge > 0 {
			err = remote.Scan(r.store, p.tier(), 0, func(batches []byte) error {
				if b, err := record.Check(batches); err == nil {
					millis = b.MaxTimestamp()
				}
				return errFound
			})
		}
		if err != nil && !errors.Is(err, errFound) && !remote.IsDamaged(err) { // check reports damage
			return c, fmt.Errorf("%s: %w", t.Name, err)
		}
		c.oldest = max(c.oldest, now.Sub(time.UnixMilli(millis)))
		c.bytes = max(c.bytes, p.tier().Bytes)
	}
	return c, nil
}

// losses returns a warning for each limit by which a topic deletes restored records at once.
func losses(topic string, configs map[string]string, defaults backup.Retention, c contents) (warnings []string) {
	if c.bytes == 0 {
		return nil
	}
	warn := func(loss, setting string) {
		warnings = append(warnings, fmt.Sprintf("%s: to keep them, restore it with --config %s=-1, after deleting it if it exists", loss, setting))
	}
	warnOfAge := func(limit string, millis int64) {
		queues := unfinishedJobs(c.queues, limit == "retention")
		switch {
		case c.age.Milliseconds() > millis:
			warn(fmt.Sprintf("the backup is older than the %s of %s, which deletes its records", limit, topic)+queues,
				"retention.ms")
		case c.oldest.Milliseconds() > millis:
			warn(fmt.Sprintf("some records are older than the %s of %s, which deletes them", limit, topic)+queues,
				"retention.ms")
		}
	}
	stream := streamOf(configs)
	if stream.MaxAge > 0 {
		warnOfAge("max_age", stream.MaxAge.Milliseconds())
	}
	if stream.AllowsTTL {
		warnings = append(warnings, fmt.Sprintf("the stream %s deletes the messages whose own TTL has passed: to read them, "+
			"restore it with --topic %[1]s=NEW", topic))
	}
	if !strings.Contains(cmp.Or(configs["cleanup.policy"], defaults.Policy), "delete") {
		return warnings
	}
	if millis := limitOf(configs, "retention.ms", defaults.Millis); millis >= 0 {
		warnOfAge("retention", millis)
	}
	if bytes := limitOf(configs, "retention.bytes", defaults.Bytes); bytes >= 0 && c.bytes > bytes {
		warn(fmt.Sprintf("%s has more than its retention.bytes, and can delete its oldest records", topic)+
			unfinishedJobs(c.queues, false), "retention.bytes")
	}
	return warnings
}

// setsDefault reports whether a setting for all brokers is added.
func (a additions) setsDefault(name string) bool {
	return slices.ContainsFunc(a.settings, func(r kmsg.IncrementalAlterConfigsRequestResource) bool {
		return r.ResourceType == kmsg.ConfigResourceTypeBroker &&
			slices.ContainsFunc(r.Configs, func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool { return c.Name == name })
	})
}
