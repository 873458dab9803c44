package metadata

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// budget changes the limits of a prefix. A limit without a value is removed.
func (c limitedCluster) budget(prefix, limits, want string) {
	c.t.Helper()
	r := message.AlterResource{Resource: message.Resource{Kind: message.ResourceBudget, Name: prefix}}
	for limit := range strings.FieldsSeq(limits) {
		op := message.ConfigOp{Name: limit, Op: 1}
		if name, value, isSet := strings.Cut(limit, "="); isSet {
			op = message.ConfigOp{Name: name, Value: &value}
		}
		r.Ops = append(r.Ops, op)
	}
	c.want(c.ask(&message.AlterConfigs{Resources: []message.AlterResource{r}}).(*message.Results).Problems[0], want)
}

func TestBudgetsAreValid(t *testing.T) {
	c := newLimitedCluster(t)
	for _, prefix := range []string{"", "pay*", "a b", "a,b", strings.Repeat("a", 250)} {
		c.budget(prefix, "budget.bytes=1", "no topic begins with")
	}
	for _, limit := range []string{"budget.bytes=0", "budget.bytes=-1", "budget.partitions=x",
		"budget.retention.ms=-2"} {
		c.budget("pay.", limit, "must be a number from 1 on")
	}
	c.budget("pay.", message.BudgetFullAt, "a budget has")
	c.budget("pay.", "budget.bytes=5 budget.partitions=2", "")
	c.budget("pay.", "budget.bytes budget.partitions", "")
	if c.image.HasBudgets() {
		t.Error("a budget without limits stays")
	}
	record := &message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceBudget}, Value: new("1")}
	if got := message.RecordLevel(record); got <= message.FloorLevel {
		t.Errorf("a budget needs level %d, at which older nodes would ignore it", got)
	}
}

func TestEveryBudgetOfATopicLimitsItsPartitions(t *testing.T) {
	c := newLimitedCluster(t)
	c.create("pay.old partitions=3", "")
	c.budget("pay.", "budget.partitions=6", "")
	c.budget("pay.eu.", "budget.partitions=100", "")
	c.budget("pay.us.", "budget.partitions=1", "")
	c.budget("_", "budget.partitions=1", "")
	c.create("pay.eu.a partitions=4", "the budget of the prefix 'pay.' allows 6 and has 3 in use")
	c.create("pay.us.a partitions=2", "'pay.us.' allows 1")
	c.create("pay.eu.a partitions=2", "")
	c.grow("pay.old 5", "'pay.' allows 6 and has 5 in use")
	both := &message.CreateTopics{Topics: []message.NewTopic{newTopic(t, "pay.x"), newTopic(t, "pay.y")}}
	r := c.ask(both).(*message.TopicsCreated).Results
	if r[0].Code != message.OK || r[1].Code != message.PolicyViolation {
		t.Errorf("two topics for the last partition: %+v", r)
	}
	c.create("payroll partitions=9", "")
	c.create("__consumer_offsets partitions=50", "")
	c.ask(&message.DeleteTopics{Topics: []message.TopicRef{{Name: "pay.eu.a"}}})
	c.grow("pay.old 5", "")
}

func TestABudgetLimitsRetention(t *testing.T) {
	c := newLimitedCluster(t)
	c.create("pay.old retention.ms=9000", "")
	c.budget("pay.", "budget.retention.ms=5000", "")
	c.budget("pay.eu.", "budget.partitions=9", "")
	c.budget("pay.state.", "budget.retention.ms=-1", "")
	c.create("pay.a", "would keep records for 7 days, but the budget of the prefix 'pay.' allows 5 seconds")
	c.create("pay.eu.a retention.ms=-1", "for ever")
	c.create("pay.a retention.ms=5000 cleanup.policy=compact", "Add delete to cleanup.policy")
	c.create(`pay.a retention.ms=-1 nats.stream={"config":{}}`, "max_age")
	c.create(`pay.s retention.ms=-1 nats.stream={"config":{"max_age":5000000000}}`, "")
	c.create("pay.state.a cleanup.policy=compact", "")
	c.create("pay.a retention.ms=5000", "")
	for _, change := range []string{"set:retention.ms=5001", "delete:retention.ms", "set:cleanup.policy=compact",
		"set:segment.ms=5000 replace", "set:retention.paused.until=2999-01-01T00:00:00Z"} {
		c.alter("topic/pay.a "+change, "allows 5 seconds")
	}
	c.alter("topic/pay.old set:segment.ms=5000", "")
	c.alter("topic/pay.old set:retention.ms=8000", "")
	c.alter("topic/pay.old set:retention.ms=9000", "allows 5 seconds")
	c.alter("broker/ set:log.retention.ms=4000", "")
	c.create("pay.b", "")
	c.alter("broker/ set:log.retention.ms=6000", "pay.b would keep records for 6 seconds")
}

func TestABudgetIsFullWhileItsPartitionsHaveItsBytes(t *testing.T) {
	c := newLimitedCluster(t)
	c.create("pay.a partitions=2", "")
	c.create("pay.b", "")
	c.create("other", "")
	c.budget("pay.", "budget.bytes=100", "")
	a, b, now := c.image.Topic("pay.a"), c.image.Topic("pay.b"), time.Unix(1e9, 0)
	var ledger SizeLedger
	report := func(id message.PartitionID, bytes int64) {
		ledger.Add(&message.PartitionSizes{Sizes: []message.PartitionSize{{Partition: id, Bytes: bytes}}}, now)
	}
	want := func(after string, bytes int64, isFull bool) {
		t.Helper()
		sums := ledger.Sum(c.image, now)
		c.ask(sums)
		use := c.image.BudgetUses(sums.Measured().Sums)[0]
		if use.UsedBytes != bytes || use.IsFull != isFull || (c.image.FullBudget("pay.a") == "pay.") != isFull ||
			c.image.FullBudget("other") != "" {
			t.Errorf("after %s: %+v, want %d bytes, full: %t", after, use, bytes, isFull)
		}
	}
	report(a.PartitionID(0), 60)
	report(a.PartitionID(0), 60)
	want("the reports of two leaders of one partition", -1, false)
	report(b.PartitionID(0), 40)
	want("a lower bound at the limit", -1, true)
	ledger = SizeLedger{}
	report(a.PartitionID(0), 60)
	report(a.PartitionID(1), 0)
	want("the first reports to a new controller", -1, true)
	report(b.PartitionID(0), 39)
	want("a deletion of records", 99, false)
	report(b.PartitionID(0), 50)
	want("more records", 110, true)

	c.budget("pay.", protocol.BudgetBytes+"=110 budget.partitions=9", "")
	if c.image.FullBudget("pay.a") == "" {
		t.Error("a limit that is still too low has opened the budget")
	}
	c.budget("pay.", protocol.BudgetBytes+"=111", "")
	if c.image.FullBudget("pay.a") != "" {
		t.Error("a higher limit has not opened the budget at once")
	}
	c.budget("pay.", protocol.BudgetBytes+"=100", "")
	want("a lower limit", 110, true)
	c.ask(&message.DeleteTopics{Topics: []message.TopicRef{{Name: "pay.b"}}})
	want("the deletion of a topic", 60, false)
	now = now.Add(sizeLifetime + 1)
	want("a long silence", -1, false)
}

// BenchmarkSumOfBudgets measures what the controller does after reports, for 1,000 budgets with a
// topic of four partitions each.
func BenchmarkSumOfBudgets(b *testing.B) {
	var records []message.MetadataRecord
	var report message.PartitionSizes
	for i := range 1000 {
		prefix, id := fmt.Sprintf("team%d.", i), message.TopicID{1, byte(i), byte(i >> 8)}
		records = append(records, &message.TopicRecord{Name: prefix + "orders", ID: id},
			&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceBudget, Name: prefix},
				Key: protocol.BudgetBytes, Value: new("1000000")})
		for index := range int32(4) {
			at := message.PartitionID{Topic: id, Index: index}
			records = append(records, &message.PartitionRecord{Partition: at, Leader: 1})
			report.Sizes = append(report.Sizes, message.PartitionSize{Partition: at, Bytes: 1})
		}
	}
	img, _, err := image.Empty().Apply(1, records...)
	if err != nil {
		b.Fatal(err)
	}
	var ledger SizeLedger
	for now := time.Unix(1e9, 0); b.Loop(); {
		ledger.Add(&report, now)
		if sums := ledger.Sum(img, now).Measured().Sums; len(sums) != 1000 {
			b.Fatalf("%d sums", len(sums))
		}
	}
}
