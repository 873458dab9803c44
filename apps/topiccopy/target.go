package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/client/origin"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const timestampType = "message.timestamp.type"

var (
	// contentSettings decide which records a topic keeps. Another cluster gets even their defaults.
	contentSettings = strings.Fields(`cleanup.policy retention.ms retention.bytes delete.retention.ms
		min.compaction.lag.ms max.compaction.lag.ms max.message.bytes compression.type`)
	// localSettings are inherited only within a cluster, since another may not support them.
	localSettings = strings.Fields(`segment.bytes segment.ms min.cleanable.dirty.ratio message.timestamp.after.max.ms
		min.insync.replicas min.insync.racks durability unclean.leader.election.enable
		remote.storage.enable local.retention.ms local.retention.bytes`)
)

// prepareTarget creates the target if it is missing, and names its origins before it has records.
func prepareTarget(ctx context.Context, o *Options, source, target *topic) error {
	clusterLevel, err := level.Of(ctx, target.kafka)
	if err != nil {
		return err
	}
	var origins []string
	switch {
	case o.OriginHeader:
	case clusterLevel > 0: // Kafka has none
		origins = originsOf(source, target)
	case len(originsOf(source, target)) > 0:
		o.warnf("the cluster of %s lacks %s, so the console's masks follow the records only with --origin-header",
			target.name, protocol.OriginTopics)
	}
	if target.partitions == 0 {
		replicas := source.replicas
		if o.OtherCluster {
			replicas = -1
		}
		settings := newSettings(o, source, origins)
		err := target.create(ctx, cmp.Or(o.Partitions, source.partitions), cmp.Or(o.Replicas, replicas), settings)
		if err != nil {
			return err
		}
	}
	if target.id == [16]byte{} {
		return errors.New("the target's cluster has no topic IDs: it needs Kafka 2.8 or later")
	}
	warnOfSettings(o, source, target)
	return addOrigins(ctx, target, origins)
}

// originsOf includes the source's own origins, since the source may be deleted after the copy.
func originsOf(source, target *topic) []string {
	all := slices.Compact(slices.Sorted(slices.Values(append(origin.InSettings(source.settings), source.name))))
	return slices.DeleteFunc(all, func(name string) bool { return name == target.name })
}

func newSettings(o *Options, source *topic, origins []string) map[string]*string {
	settings := map[string]*string{timestampType: new("CreateTime")}
	if len(origins) > 0 {
		settings[protocol.OriginTopics] = new(strings.Join(origins, ","))
	}
	var omitted []string
	for name, value := range source.settings {
		isOwn, isContent := slices.Contains(source.overrides, name), slices.Contains(contentSettings, name)
		switch {
		case o.Settings[name] != nil, name == protocol.OriginTopics, name == timestampType && value == "CreateTime":
		case isContent && (isOwn || o.OtherCluster), isOwn && !o.OtherCluster && slices.Contains(localSettings, name):
			settings[name] = &value
		case isOwn, name == timestampType:
			omitted = append(omitted, name)
		}
	}
	if len(omitted) > 0 {
		slices.Sort(omitted)
		o.warnf("%s does not inherit these settings: %s", o.Target.Topic, strings.Join(omitted, ", "))
	}
	maps.Copy(settings, o.Settings)
	return settings
}

func warnOfSettings(o *Options, source, target *topic) {
	for name, value := range o.Settings {
		if target.settings[name] != *value {
			o.warnf("%s has %s=%s: --config applies only to a new topic", target.name, name, target.settings[name])
		}
	}
	if o.Replicas > 0 && o.Replicas != target.replicas {
		o.warnf("%s keeps its replication factor of %d", target.name, target.replicas)
	}
	if target.settings[timestampType] == "LogAppendTime" {
		o.warnf("%s has %s=LogAppendTime, so the records get new timestamps", target.name, timestampType)
	}
	if target.hasPolicy("compact") && !source.hasPolicy("compact") {
		o.warnf("%s is compacted, so it keeps only the last record of each key", target.name)
	}
	if size := target.limit("retention.bytes"); size != unlimited {
		o.warnf("%s has retention.bytes=%d, so a partition that receives more loses its oldest records",
			target.name, size)
	}
}

func addOrigins(ctx context.Context, target *topic, origins []string) error {
	named := origin.InSettings(target.settings)
	missing := slices.DeleteFunc(origins, func(name string) bool { return slices.Contains(named, name) })
	if len(missing) == 0 {
		return nil
	}
	change := kadm.AlterConfig{Op: kadm.AppendConfig, Name: protocol.OriginTopics}
	change.Value = new(strings.Join(missing, ","))
	results, err := kadm.NewClient(target.kafka).AlterTopicConfigs(ctx, []kadm.AlterConfig{change}, target.name)
	result, absent := results.On(target.name, nil)
	if err := cmp.Or(err, absent, result.Err); err != nil {
		return fmt.Errorf("cannot set %s of %s for the console's masks: allow ALTER_CONFIGS, or add --origin-header: %w",
			protocol.OriginTopics, target.name, err)
	}
	return nil
}
