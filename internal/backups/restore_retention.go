package backups

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// planRetention keeps the cluster's defaults from deleting what those of the backup's cluster kept.
// It warns of a topic that deletes all of its records anyway.
func (r *restoration) planRetention(a additions) {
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
	for _, t := range filter(r.targets, func(t *target) bool { return t.Name != message.SchemasTopic }) {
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
		if !strings.Contains(cmp.Or(t.Configs["cleanup.policy"], is.Policy), "delete") {
			continue
		}
		keepLimit("retention.ms", was.Millis, is.Millis)
		keepLimit("retention.bytes", was.Bytes, is.Bytes)
		r.checkAge(t, is.Millis)
	}
}

func (r *restoration) checkAge(t *target, defaultMillis int64) {
	millis, err := strconv.ParseInt(strings.TrimSpace(t.Configs["retention.ms"]), 10, 64)
	if err != nil {
		millis = defaultMillis
	}
	if millis >= 0 && time.Since(r.catalog.Time).Milliseconds() > millis && t.saved.Bytes() > 0 {
		r.warnf("the backup is older than the retention of %s, which deletes its records: to keep them, "+
			"restore it with --config retention.ms=-1, after deleting it if it exists", t.Name)
	}
}

// setsDefault reports whether a setting for all brokers is added.
func (a additions) setsDefault(name string) bool {
	return slices.ContainsFunc(a.settings, func(r kmsg.IncrementalAlterConfigsRequestResource) bool {
		return r.ResourceType == kmsg.ConfigResourceTypeBroker &&
			slices.ContainsFunc(r.Configs, func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool { return c.Name == name })
	})
}
