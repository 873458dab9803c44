package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestFindingsOfQueues(t *testing.T) {
	const ttl = "share.record.ttl.ms"
	now, paused := time.Now(), settingMap{protocol.QueuePaused: "true"}
	for name, c := range map[string]struct {
		records  RecordCounts
		members  int
		settings settingMap
		want     string
	}{
		"healthy":                  {records: RecordCounts{Ready: 1e6, Delayed: 5, DeadPending: 3, OldestSeconds: 899}, members: 1},
		"slow workers":             {records: RecordCounts{Ready: 1, OldestSeconds: 900}, members: 1, want: "warning queue-backlog"},
		"workers that restart":     {records: RecordCounts{Ready: 1, OldestSeconds: 299}},
		"no workers":               {records: RecordCounts{Ready: 1, OldestSeconds: 300}, want: "warning queue-backlog"},
		"a loss":                   {records: RecordCounts{Deleted: 1, DeletedAt: now.Add(-time.Minute)}, want: "critical queue-loses-records"},
		"an earlier loss":          {records: RecordCounts{Deleted: 1, DeletedAt: now.Add(-time.Hour)}, want: "warning queue-loses-records"},
		"an old loss":              {records: RecordCounts{Deleted: 1, DeletedAt: now.Add(-25 * time.Hour)}},
		"delays within retention":  {settings: settingMap{delaySetting: "1000"}},
		"delays beyond retention":  {settings: settingMap{delaySetting: "1001"}, want: "warning queue-retention"},
		"letters that fail":        {records: RecordCounts{DeadPending: 1, DeadLetterProblem: "it is full"}, want: "warning dead-letters-fail"},
		"dropped records":          {records: RecordCounts{Exhausted: 1}, settings: settingMap{}, want: "notice no-dead-letter-topic"},
		"kept records":             {records: RecordCounts{Rejected: 1}, settings: settingMap{deadLetterTopicSetting: "dlq.jobs"}},
		"settings that are hidden": {records: RecordCounts{Rejected: 1}},
		"expired records":          {records: RecordCounts{Expired: 1}, settings: settingMap{}},
		"a full index":             {records: RecordCounts{IndexFull: true}, want: "warning queue-index-full"},
		"malformed headers":        {records: RecordCounts{Malformed: 2}, want: "notice malformed-headers"},

		"a new queue":    {settings: protocol.QueueSettings("dlq.jobs")},
		"distant times":  {records: RecordCounts{Unschedulable: 1}, want: "notice malformed-headers"},
		"a short TTL":    {settings: settingMap{delaySetting: "9", ttl: "5"}, want: "warning queue-ttl"},
		"a long TTL":     {settings: settingMap{delaySetting: "9", ttl: "10"}},
		"a TTL when due": {settings: settingMap{delaySetting: "9", ttl: "5", protocol.QueueTTLFrom: "due"}},
		"a hold":         {records: RecordCounts{HeldBytes: 1, Ready: 1}, want: "warning queue-holds-retention"},
		"a delay's hold": {records: RecordCounts{HeldBytes: 1, Delayed: 1}, want: "notice queue-holds-retention"},
		"a pause":        {records: RecordCounts{Ready: 1}, settings: paused, want: "notice queue-paused"},
		"a forgotten pause": {records: RecordCounts{Ready: 1, OldestSeconds: 900}, settings: paused,
			want: "warning queue-paused"},
	} {
		q := queueOf(&groupFacts{name: "workers", members: make([]memberFacts, c.members), shared: []QueuePartition{{Topic: "jobs"},
			{Topic: "jobs", Partition: 1, Start: new(int64(7)), QueueCounts: QueueCounts{Records: &c.records}}}})
		q.Settings = c.settings
		q.Paused = q.isEnabled(protocol.QueuePaused)
		var got []string
		for _, f := range (queueFacts{q, map[string]settingMap{"jobs": {"cleanup.policy": "delete", "retention.ms": "1000"}}, now, nil}).check() {
			got = append(got, fmt.Sprint(f.Severity, " ", f.Kind))
			if len(f.Evidence) != 1 || f.Remedy == "" || !slices.Equal(f.Topics, []string{"jobs"}) {
				t.Errorf("%s: the finding is %+v", name, f)
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: the findings are %q, want %q", name, got, c.want)
		}
	}
}

func TestAQueueOfKafkaHasOnlyItsLag(t *testing.T) {
	g := &groupFacts{}
	g.setShared(&kmsg.DescribeShareGroupOffsetsResponseGroup{Topics: []kmsg.DescribeShareGroupOffsetsResponseGroupTopic{{Topic: "jobs",
		Partitions: []kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{{Partition: 1, StartOffset: -1, Lag: -1}, {StartOffset: 3, Lag: 4}}}}})
	q := queueOf(g)
	if *q.Lag != 4 || q.Records != nil || *q.Partitions[0].Start != 3 || q.Partitions[1].Start != nil || len(queueFacts{Queue: q}.check()) > 0 {
		t.Errorf("the queue is %+v", q)
	}
}

func TestAStreamsMemberHasThePartitionsOfItsActiveTasks(t *testing.T) {
	g := &groupFacts{}
	g.setStreams(&kmsg.StreamsGroupDescribeResponseGroup{State: "Stable",
		Topology: &kmsg.StreamsGroupDescribeResponseGroupTopology{Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"words"}}, {SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "by-word"}}}}},
		Members: []kmsg.StreamsGroupDescribeResponseGroupMember{{Assignment: kmsg.StreamsAssignment{
			ActiveTasks:  []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: []int32{2, 0}}, {SubtopologyID: "1", Partitions: []int32{1}}},
			StandbyTasks: []kmsg.TaskIDs{{SubtopologyID: "1", Partitions: []int32{0}}}}}}})
	if got := fmt.Sprint(g.members[0].Assigned); got != "map[by-word:[1] words:[0 2]]" || !g.hasCommits() {
		t.Errorf("the member has %s", got)
	}
}
