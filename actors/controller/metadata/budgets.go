package metadata

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Budgets refuse what a team can ask for. Restores, undeletes and mirrors need rights on the
// cluster, and bring back what exists: their topics count, but no budget refuses them.

// budgetsMax bounds the work of adding up all budgets.
const budgetsMax = 10_000

// alterBudget changes the limits of a prefix. A budget without limits is gone.
func alterBudget(t *task, r *message.AlterResource, replace bool) message.Problem {
	if err := protocol.CheckBudgetPrefix(r.Name); err != nil {
		return refuse(message.InvalidRequest, "%s", err)
	}
	if p := checkOps(r.Ops); p.Code != message.OK {
		return p
	}
	own := t.image().Config(r.Kind, r.Name)
	next := own
	if replace {
		next = nil
		if at, isFull := own[message.BudgetFullAt]; isFull {
			next = next.With(message.BudgetFullAt, &at)
		}
	}
	for _, op := range r.Ops {
		value, err := budgetValue(op)
		if err != nil {
			return refuse(message.InvalidConfig, "%s", err)
		}
		next = next.With(op.Name, value)
	}
	if b := image.BudgetFrom(r.Name, next); b.Bytes == 0 || b.Bytes > b.FullAt {
		next = next.With(message.BudgetFullAt, nil)
	}
	if len(own) == 0 && len(next) > 0 && countBudgets(t.image()) >= budgetsMax {
		return refuse(message.PolicyViolation, "The cluster has %d budgets, which is the most: remove one.", budgetsMax)
	}
	t.collect(configChanges(r.Resource, own, next)...)
	return message.Problem{}
}

func countBudgets(img *image.Image) (count int) {
	for range img.Configured(message.ResourceBudget) {
		count++
	}
	return count
}

// budgetValue returns the value that an operation gives a limit; nil if it removes the limit.
func budgetValue(op message.ConfigOp) (*string, error) {
	switch {
	case new(protocol.Budget).Limit(op.Name) == nil:
		return nil, fmt.Errorf("a budget has %s, %s and %s, but no %.60s",
			protocol.BudgetPartitions, protocol.BudgetRetention, protocol.BudgetBytes, op.Name)
	case setting.Op(op.Op) == setting.Delete:
		return nil, nil
	case setting.Op(op.Op) != setting.Set:
		return nil, fmt.Errorf("%s can only be set or deleted", op.Name)
	}
	n, err := strconv.ParseInt(strings.TrimSpace(*op.Value), 10, 64)
	liftsRetention := op.Name == protocol.BudgetRetention && n == protocol.NoRetentionLimit
	if err != nil || (n < 1 && !liftsRetention) {
		return nil, fmt.Errorf("%s must be a number from 1 on, not %.60q", op.Name, *op.Value)
	}
	return new(strconv.FormatInt(n, 10)), nil
}

// checkPartitionBudgets refuses new partitions of a topic for which a budget has no room.
func checkPartitionBudgets(img *image.Image, topic string, added int) message.Problem {
	for b := range img.BudgetsOf(topic) {
		if b.Partitions == 0 {
			continue
		}
		if used := img.PartitionsUnder(b); used+int64(added) > b.Partitions {
			return refuse(message.PolicyViolation, "The topic %s needs %s, but %s allows %d and has %d in use. "+
				"Delete a topic, or have the budget raised with 'troupe budget set'.",
				topic, text.Plural(added, "more partition"), protocol.BudgetInWords(b.Prefix), b.Partitions, used)
		}
	}
	return message.Problem{}
}

// forever is the age up to which a topic without a limit keeps its records.
const forever = math.MaxInt64

// keptMillis returns the age from which a topic's settings delete records. Compaction alone keeps
// the last record of each key for ever.
func keptMillis(name string, t *setting.Topic) int64 {
	kept := int64(forever)
	if t.CleanupDelete && t.RetentionMillis >= 0 {
		kept = t.RetentionMillis
	}
	if age := config.FromTopic(name, t, 1).Stream.MaxAge; age > 0 {
		kept = min(kept, age.Milliseconds())
	}
	return kept
}

// checkRetentionBudget refuses settings that keep a topic's records for longer than its budget
// allows, and for longer than before. was is nil for a new topic.
func checkRetentionBudget(t *task, topic string, was, is func() setting.Topic) message.Problem {
	var budget image.Budget
	for budget = range t.image().BudgetsOf(topic) {
		if budget.RetentionMillis != 0 {
			break
		}
	}
	if budget.RetentionMillis <= 0 {
		return message.Problem{}
	}
	allowed, next := budget.RetentionMillis, is()
	pauseEnd := t.Now.Add(min(setting.Duration(allowed), 100*365*24*time.Hour)).UnixMilli()
	if was != nil {
		before := was()
		allowed = max(allowed, keptMillis(topic, &before))
		pauseEnd = max(pauseEnd, before.RetentionPausedUntil)
	}
	limit := fmt.Sprintf("%s allows %s", protocol.BudgetInWords(budget.Prefix),
		text.MillisInWords(budget.RetentionMillis))
	if kept := keptMillis(topic, &next); kept > allowed {
		period := "ever"
		if kept != forever {
			period = text.MillisInWords(kept)
		}
		return refuse(message.PolicyViolation, "The topic %s would keep records for %s, but %s. %s",
			topic, period, limit, retentionRemedy(topic, &next, budget.RetentionMillis))
	}
	if next.RetentionPausedUntil > max(pauseEnd, 0) {
		return refuse(message.PolicyViolation, "The topic %s would pause its retention for too long: %s. "+
			"Set an earlier %s.", topic, limit, protocol.RetentionPausedUntil)
	}
	return message.Problem{}
}

func retentionRemedy(topic string, t *setting.Topic, millis int64) string {
	switch {
	case !config.FromTopic(topic, t, 1).Shared:
		return "Give the stream a max_age, or the bucket a TTL, within that limit."
	case !t.CleanupDelete:
		return fmt.Sprintf("Add delete to cleanup.policy, and set retention.ms to at most %d.", millis)
	}
	return fmt.Sprintf("Set retention.ms to at most %d.", millis)
}

// settingsOf resolves a topic's settings on demand, since most topics have no budget.
func settingsOf(own image.Overrides, l setting.Layers) func() setting.Topic {
	return func() setting.Topic { return setting.TopicFrom(own, l) }
}

// checkCreationBudgets applies the budgets to a new topic.
func checkCreationBudgets(t *task, name string, own image.Overrides, partitions int) message.Problem {
	if p := checkPartitionBudgets(t.image(), name, partitions); p.Code != message.OK {
		return p
	}
	return checkRetentionBudget(t, name, nil, settingsOf(own, t.layers()))
}

// checkSettingBudgets applies the budgets to the new overrides of a topic, or to the topics that
// inherit the new overrides of brokers.
func checkSettingBudgets(t *task, r message.Resource, next image.Overrides) message.Problem {
	img := t.image()
	if r.Kind == message.ResourceTopic {
		own := img.Config(r.Kind, r.Name)
		return checkRetentionBudget(t, r.Name, settingsOf(own, t.layers()), settingsOf(next, t.layers()))
	}
	if r.Kind != message.ResourceBroker || !img.HasBudgets() {
		return message.Problem{}
	}
	before := layersOf(img, r.Name, t.Static)
	after := before.WithOverrides(r.Name, next)
	was, is := setting.TopicFrom(nil, before), setting.TopicFrom(nil, after)
	if was.CleanupDelete == is.CleanupDelete && was.RetentionMillis == is.RetentionMillis {
		return message.Problem{}
	}
	for topic := range img.Topics() {
		own := img.Config(message.ResourceTopic, topic.Name)
		p := checkRetentionBudget(t, topic.Name, settingsOf(own, before), settingsOf(own, after))
		if p.Code != message.OK {
			return p
		}
	}
	return message.Problem{}
}
