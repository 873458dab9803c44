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
	"github.com/troupe-broker/troupe/internal/client/safeguards"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// planRetention keeps the cluster's defaults from deleting what those of the backup's cluster kept.
// A topic with old records gets a pause of its retention. If it cannot, the restore stops here.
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
	all := make([]contents, len(targets))
	err := inParallel(ctx, len(targets), r.Parallel, func(_ context.Context, _, i int) (err error) {
		all[i], err = r.measure(targets[i], time.Now())
		return err
	})
	if err != nil {
		return err
	}
	hasSafeguards := safeguards.AreOn(ctx, r.client)
	for i, t := range targets {
		all[i].arrivesNow = hasSafeguards && !t.Attach
	}
	r.planExpiry(targets, all, is)
	return nil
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
	// arrivesNow is set if retention.ms counts from the restore. Attached objects keep their age.
	arrivesNow bool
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

// setsDefault reports whether a setting for all brokers is added.
func (a additions) setsDefault(name string) bool {
	return slices.ContainsFunc(a.settings, func(r kmsg.IncrementalAlterConfigsRequestResource) bool {
		return r.ResourceType == kmsg.ConfigResourceTypeBroker &&
			slices.ContainsFunc(r.Configs, func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool { return c.Name == name })
	})
}
