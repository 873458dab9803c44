package mirrors

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const holdSetting = "slot.confirm.delay.ms"

// CaptureWarnings names the copied PostgreSQL captures that cannot read a failover's lost changes
// again. It reads the workers' settings with the caller's rights, and warns if that fails.
func (c *Client) CaptureWarnings(ctx context.Context, mirror string) (warnings []string) {
	const timeout = 20 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	all, err := c.LastStatus(ctx, mirror)
	for _, topic := range workerSettings(all) {
		found, readErr := c.unheldCaptures(ctx, topic)
		warnings = append(warnings, found...)
		err = cmp.Or(err, readErr)
	}
	if err != nil {
		warnings = append(warnings, fmt.Sprintf("the connectors were not checked for %s: %v", holdSetting, err))
	}
	return warnings
}

// workerSettings returns the copied topics in which Connect's workers store their connectors.
func workerSettings(all []protocol.MirrorStatus) (topics []string) {
	isCopy := map[string]bool{}
	for _, m := range all {
		for _, t := range m.Topics {
			isCopy[t.Name] = t.IsCopy && t.State != protocol.MirrorPromoted
		}
	}
	for _, name := range slices.Sorted(maps.Keys(isCopy)) {
		if group, is := strings.CutSuffix(name, "-configs"); is && isCopy[name] && isCopy[group+"-offsets"] {
			topics = append(topics, name)
		}
	}
	return topics
}

func (c *Client) unheldCaptures(ctx context.Context, topic string) ([]string, error) {
	ends, err := kadm.NewClient(c.kafka).ListCommittedOffsets(ctx, topic)
	if err := cmp.Or(err, ends.Error()); err != nil {
		return nil, err
	}
	q := logscan.Request{Topic: topic, Committed: true, SkipDeleted: true}
	ends.Each(func(end kadm.ListedOffset) {
		q.Spans = append(q.Spans, logscan.Span{Partition: end.Partition, End: end.Offset})
	})
	warnings := map[string]string{}
	err = logscan.Read(ctx, c.kafka, q, func(r *kgo.Record) error {
		delete(warnings, string(r.Key))
		var row struct{ Settings map[string]string }
		if json.Unmarshal(r.Value, &row) == nil && isUnheldCapture(row.Settings) {
			warnings[string(r.Key)] = fmt.Sprintf("the connector %.200q does not hold back its slot, so it fails after "+
				"a failover and misses the deletes in the gap: set its %s above this mirror's lag", r.Key, holdSetting)
		}
		return nil
	})
	return slices.Sorted(maps.Values(warnings)), err
}

func isUnheldCapture(settings map[string]string) bool {
	class := strings.TrimSuffix(strings.TrimSpace(settings["connector.class"]), "Connector")
	return strings.HasSuffix("."+class, ".Postgres") && strings.Trim(settings[holdSetting], "0ms ") == ""
}
