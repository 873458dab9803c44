package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/safeguards"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	// growthTimeout is how long the check may delay the addition of partitions.
	growthTimeout = 10 * time.Second
	// growthSamplesMax is how many partitions of a topic are sampled.
	growthSamplesMax = 3

	keyOrderSetting = "share.key.order.enable"
)

// PreviewGrowth returns what more partitions would harm, for each topic in order. The Values of a
// change are the settings that the topic is given just before. It changes nothing.
//
// Facts that cannot be read within ten seconds are listed as unknown. The only error is the refusal
// of Values that would forbid the new partitions.
func (c *Client) PreviewGrowth(ctx context.Context, topics ...SettingsChange) ([]GrowthPreview, error) {
	options := SurveyOptions{Offsets: true}
	for _, change := range topics {
		if strings.EqualFold(strings.TrimSpace(stringOrEmpty(change.Values["partitions.fixed"])), "true") {
			return nil, refuse(kerr.PolicyViolation,
				"partitions.fixed=true would forbid the new partitions of %s: add them first, and then set it", change.Topic)
		}
		options.Topics = append(options.Topics, change.Topic)
	}
	if len(topics) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, growthTimeout)
	defer cancel()
	var common growthFacts
	s, err := c.Survey(ctx, options)
	if err != nil {
		common.skip("Nothing could be checked: %v", err)
	} else {
		// A failure leaves the settings nil, which loadTopic reports.
		_ = s.LoadSettings(ctx, s.Topics, "cleanup.policy", "nats.subjects", "nats.stream")
		common.loadReaders(ctx, s)
		common.keepsStarts = safeguards.AreOn(ctx, c.kafka)
	}
	var all []GrowthPreview
	for _, change := range topics {
		facts := growthFacts{topic: change.Topic, readers: common.readers, unknown: slices.Clone(common.unknown)}
		facts.keepsStarts = common.keepsStarts
		if err == nil {
			facts.loadTopic(ctx, c, cmp.Or(s.Topic(change.Topic), &Topic{Err: kerr.UnknownTopicOrPartition}))
		}
		for name, value := range change.Values {
			if value != nil && facts.settings != nil {
				facts.settings[name] = *value
			}
		}
		all = append(all, facts.preview())
	}
	return all, nil
}

func (f *growthFacts) skip(format string, values ...any) {
	f.unknown = append(f.unknown, strings.TrimSuffix(fmt.Sprintf(format, values...), ".")+".")
}

// loadReaders loads all groups. A survey would leave out the groups whose topics are unknown.
func (f *growthFacts) loadReaders(ctx context.Context, s *Survey) {
	const incomplete = "Sinks, queues and stream applications may be missing from this check: %v"
	s.loadRights(ctx)
	groups, err := s.listGroups(ctx)
	if err != nil {
		f.skip(incomplete, err)
	} else if !s.Rights.Allow(kmsg.ACLOperationDescribe) {
		f.skip(incomplete, "listing all groups needs DESCRIBE on the cluster")
	}
	s.describeGroups(ctx, groups, withRights)
	s.loadCommitted(ctx, groups)
	s.loadShared(ctx, groups, nodeTimeout, nil)
	var unread, queues []string
	for _, facts := range groups {
		g := s.groupOf(facts)
		f.readers = append(f.readers, keyReader{Group: g, topics: slices.Concat(g.Topics(), facts.subscribed)})
		if g.Err != nil {
			unread = append(unread, text.Clip(g.Name, 60))
		} else if g.Type == shareKind && len(g.Partitions) > 0 {
			queues = append(queues, g.Name)
		}
	}
	if len(unread) > 0 {
		f.skip("These groups could not be checked: %s", text.List(unread))
	}
	if len(queues) == 0 {
		return
	}
	settings, err := describeSettings(ctx, s.seed, kmsg.ConfigResourceTypeGroupConfig, queues, keyOrderSetting)
	if err != nil {
		f.skip("The key order of queues could not be checked: %v", err)
	}
	for i, g := range f.readers {
		f.readers[i].isKeyOrdered = strings.EqualFold(settings[g.Name][keyOrderSetting], "true")
	}
}

// loadTopic takes a topic's settings, and samples its newest records.
func (f *growthFacts) loadTopic(ctx context.Context, c *Client, t *Topic) {
	if t.Err != nil {
		f.skip("The topic could not be checked: %v", t.Err)
		return
	}
	f.partitions = len(t.Logs)
	f.settings = t.Settings
	if t.Settings == nil {
		f.skip("Compaction and NATS streams could not be checked: the topic's settings cannot be read")
	}
	filled := slices.DeleteFunc(slices.Clone(t.Logs), func(l Log) bool { return l.Records() == 0 })
	f.isEmpty = len(filled) == 0
	slices.SortStableFunc(filled, func(a, b Log) int { return cmp.Compare(b.Records(), a.Records()) })
	for _, l := range filled[:min(len(filled), growthSamplesMax)] {
		if err := f.sample(ctx, c, l); err != nil {
			f.skip("The records could not be checked for keys and captures: %v", err)
			return
		}
	}
}

func (f *growthFacts) sample(ctx context.Context, c *Client, l Log) error {
	if l.Err != nil {
		return l.Err
	}
	records, err := c.readNewest(ctx, l.Partition)
	for _, r := range records {
		f.hasKeys = f.hasKeys || r.Key != nil
		f.hasChangeEvents = f.hasChangeEvents || isChangeEvent(r)
	}
	return err
}
