// Package purge explains the result of a deletion of records, or of its preview.
package purge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// ExplainProtection returns the cause if a protected topic has refused a deletion. The response to
// DeleteRecords has only a code.
func ExplainProtection(ctx context.Context, a *kadm.Client, deleted kadm.DeleteRecordsResponses) error {
	last := ""
	for _, d := range deleted.Sorted() {
		refused := errors.Is(d.Err, kerr.PolicyViolation) || errors.Is(d.Err, kerr.InvalidTopicException)
		if !refused || d.Topic == last {
			continue
		}
		last = d.Topic
		if why := protocol.WhyProtected(d.Topic, offsets.TopicSettings(ctx, a, d.Topic)); why != "" {
			return fault.WithBrokerMessage(d.Err, "The deletion is refused, because "+why+".")
		}
	}
	return nil
}

// GroupWarnings names the consumer groups whose committed offsets are below the new log starts.
// Their next consumers go by auto.offset.reset, and so can skip more than the deleted records.
func GroupWarnings(ctx context.Context, client *kgo.Client, deleted kadm.DeleteRecordsResponses) (warnings []string) {
	if !slices.ContainsFunc(deleted.Sorted(), func(d kadm.DeleteRecordsResponse) bool { return d.Err == nil }) {
		return nil
	}
	options := admin.SurveyOptions{Topics: slices.Sorted(maps.Keys(deleted)), Groups: true}
	survey, err := admin.NewClient(client).Survey(ctx, options)
	if err == nil {
		err = survey.GroupsErr
		for _, g := range survey.Groups {
			err = cmp.Or(err, g.Err)
			if warning := skipWarning(g, deleted); warning != "" {
				warnings = append(warnings, warning)
			}
		}
	}
	if err != nil {
		warnings = append(warnings, fmt.Sprintf("not all groups could be checked for unread records: %v", err))
	}
	return warnings
}

// skipWarning is empty if the deletion passes no commit of a group. A share group continues at the
// log start.
func skipWarning(g *admin.Group, deleted kadm.DeleteRecordsResponses) string {
	var passed []string
	var remaining int64
	for _, p := range g.Partitions {
		d, isCut := deleted[p.Topic][p.Partition]
		if !isCut || d.Err != nil || p.Committed == nil || *p.Committed >= d.LowWatermark {
			continue
		}
		passed = append(passed, fmt.Sprintf("%s/%d", p.Topic, p.Partition))
		if p.End != nil {
			remaining += max(*p.End-d.LowWatermark, 0)
		}
	}
	if len(passed) == 0 || g.Type == "share" {
		return ""
	}
	skipped := "all records that arrive until then"
	if remaining > 0 {
		skipped = "the remaining " + text.Plural(remaining, "record") + ", and all that arrive until then"
	}
	return fmt.Sprintf("the deletion passes the commits of the group %s in %s. If a consumer starts there with "+
		"auto.offset.reset=latest, it also skips %s. To read them, move the group to the new start with "+
		"'troupe group seek'", text.Clip(g.Name, 200), text.List(passed), skipped)
}
