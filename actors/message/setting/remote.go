package setting

import (
	"slices"
	"strings"
	"time"
)

// sameAsTotal is the value of a local limit that is the limit of both tiers.
const sameAsTotal = -2

// Remote is how a topic uses the object store (KIP-405, KIP-950). It is zero for a topic that is
// not tiered.
type Remote struct {
	Enabled bool
	// Copy is set if new records are uploaded.
	Copy bool
	// LocalRetentionMillis and LocalRetentionBytes limit uploaded records on disk; -1: unlimited.
	LocalRetentionMillis, LocalRetentionBytes int64
	ObjectBytes                               int64
	UploadInterval                            time.Duration
	// CopyTailOnly is the broker's follower.fetch.last.tiered.offset.enable.
	CopyTailOnly bool
}

// topicValues resolves the settings of one topic.
type topicValues struct {
	own    map[string]string
	layers Layers
}

func (v topicValues) text(name string) string { return v.layers.value(OfTopic, name, v.own) }
func (v topicValues) isTrue(name string) bool { return isTrue(strings.TrimSpace(v.text(name))) }
func (v topicValues) compacts() bool {
	return slices.Contains(Elements(v.text("cleanup.policy")), "compact")
}

// isChosen reports whether the topic or a broker's setting gives a value.
func (v topicValues) isChosen(name string) bool {
	if _, isOwn := v.own[name]; isOwn {
		return true
	}
	s, _ := Lookup(OfTopic, name)
	return slices.ContainsFunc(s.Synonyms, func(n Synonym) bool { return v.layers.IsSet(n.Name) })
}

// localLimit returns local.retention.UNIT, or retention.UNIT if it stands for that.
func (v topicValues) localLimit(unit string) int64 {
	if local := number(v.text("local.retention." + unit)); local != sameAsTotal {
		return local
	}
	return number(v.text("retention." + unit))
}

// AsksForTiering reports whether a topic's overrides switch tiering on.
func AsksForTiering(own map[string]string) bool {
	return isTrue(strings.TrimSpace(own["remote.storage.enable"]))
}

// remote returns the topic's use of the store. The first release stored remote.storage.enable
// without checks, so it counts only where it would be accepted now.
func (v topicValues) remote() Remote {
	if !AsksForTiering(v.own) || v.layers.Text(RemoteURL) == "" || v.compacts() {
		return Remote{}
	}
	return Remote{Enabled: true, Copy: !v.isTrue("remote.log.copy.disable"),
		LocalRetentionMillis: v.localLimit("ms"), LocalRetentionBytes: v.localLimit("bytes"),
		ObjectBytes: v.layers.Number("remote.storage.object.bytes"), UploadInterval: v.layers.Millis("remote.storage.upload.interval.ms"),
		CopyTailOnly: v.layers.Bool("follower.fetch.last.tiered.offset.enable")}
}

// checkRemote refuses what a tiered topic cannot have, with Kafka's texts.
func (v topicValues) checkRemote(changed map[string]string) error {
	if v.layers.Text(RemoteURL) == "" && AsksForTiering(changed) {
		return kafkaError("Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage. " +
			"Start all nodes with " + RemoteURL + ".")
	}
	if v.layers.Text(RemoteURL) == "" || !AsksForTiering(v.own) {
		return nil
	}
	if v.compacts() {
		return kafkaError("Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.")
	}
	for _, unit := range []string{"bytes", "ms"} {
		local, total := v.localLimit(unit), number(v.text("retention."+unit))
		switch {
		case total >= 0 && local == -1:
			return kafkaErrorf("Invalid value -1 for configuration local.retention.%s: Value must not be -1 as retention.%s value is set as %d.",
				unit, unit, total)
		case total >= 0 && local > total:
			return kafkaErrorf("Invalid value %d for configuration local.retention.%s: Value must not be more than retention.%s property value: %d",
				local, unit, unit, total)
		case local != total && v.isTrue("remote.log.copy.disable"):
			return kafkaErrorf("When `remote.log.copy.disable` is set to true, the `local.retention.%s` and `retention.%s` must be set to "+
				"the identical value because there will be no more logs copied to the remote storage.", unit, unit)
		}
	}
	return nil
}

// CheckTieringOff refuses overrides that switch tiering off without consent to the loss of the
// uploaded records (KIP-950).
func (l Layers) CheckTieringOff(own map[string]string) error {
	if (topicValues{own, l}).isTrue("remote.log.delete.on.disable") {
		return nil
	}
	return kafkaError("It is invalid to disable remote storage without deleting remote data. If you want to keep the remote data and turn " +
		"to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. If you want to disable remote storage and " +
		"delete all remote data, please set `remote.storage.enable=false,remote.log.delete.on.disable=true`.")
}
