//go:build integration

package mirror

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestWhatBecomesHiddenIsKept(t *testing.T) {
	t.Parallel()
	east, west := newSecureRegion(t), newRegion(t, 1, "authorizer.class.name=acl", "super.users=User:ANONYMOUS")
	copier := east.addUser("copier", "of-the-copier")
	east.allowCopying()
	east.troupe("acl", "allow", "copier", "describe-configs", "group", "*")
	east.fill("secret", 5)
	east.troupe("queue", "create", "jobs")
	east.produce(keyedRecord("jobs", "a", "finished"))
	east.troupe("consume", "jobs", "--queue", "jobs", "-n", "1")
	east.produce(keyedRecord("jobs", "b", "waiting"))
	west.mirror(copier)
	west.awaitCopy(east, "jobs", "secret")
	east.troupe("acl", "deny", "copier", "describe-configs", "topic", "secret")
	west.refused("lacks the right DescribeConfigs", "mirror", "verify", "m")

	east.troupe("acl", "deny", "copier", "all", "group", "jobs")
	east.troupe("acl", "deny", "copier", "all", "topic", "secret")
	for round := range 2 {
		if round > 0 {
			west.restart()
		}
		west.eventually(func() error {
			out, _ := west.try("mirror", "status", "m")
			return unless(strings.Contains(out, "keeps its last settings") &&
				strings.Contains(out, "secret is behind the others"), "the status is %s", out)
		})
	}
	west.wantLeftBehind(east, "secret")
	west.wantPrinted(west.troupe("queue", "describe", "jobs"), "dlq.jobs", true)
	west.wantPrinted(west.troupe("consume", "jobs", "--queue", "jobs", "-n", "1"), "waiting", true)
}

func TestFailbackCopiesExpiredRecordsThatAreStillNeeded(t *testing.T) {
	east, west := newPair(t)
	east.troupe("queue", "create", "jobs", "--topic-config", "retention.ms=3600000")
	starts := map[string]int64{"jobs": 0, "shared": 0, "unread": 0, "read": 2}
	for topic := range starts {
		if topic != "jobs" {
			east.create(topic, 1)
		}
		old := time.Now().AddDate(0, -1, 0)
		east.produce(&kgo.Record{Topic: topic, Timestamp: old}, &kgo.Record{Topic: topic, Timestamp: old},
			&kgo.Record{Topic: topic})
	}
	east.troupe("config", "set", "group", "plain", "share.auto.offset.reset=earliest")
	east.troupe("consume", "shared", "--queue", "plain", "-n", "1")
	east.commit("billing", "unread", 1)
	east.commit("billing", "read", 2)
	west.mirror(east)
	west.promote()
	for topic := range starts {
		east.troupe("topic", "delete-records", topic+"=2")
	}
	east.failback(west)
	for topic, start := range starts {
		east.awaitBounds(topic, start, 3)
	}
}

func TestACopyThatIsLeftOutShowsItsAge(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 5)
	east.fill("logs", 5)
	east.commit("audit", "logs", 1)
	west.mirror(east)
	west.awaitOffset("audit", "logs", 1)
	west.troupe("mirror", "update", "m", "--exclude-topics", "logs")
	west.awaitTopic("logs", protocol.MirrorLeftOut, "filters leave it out")
	east.commit("audit", "logs", 4)
	west.troupe("mirror", "verify", "m")
	west.awaitStatus("the age of logs", func(s protocol.MirrorStatus) bool {
		return s.LagSeconds == 0 && topicOf(s, "logs").LagSeconds > 0
	})
	p := west.failover()
	if p.Loss.WholeTransactions || !strings.Contains(strings.Join(p.Notes, " "), "logs, and its copy is complete") {
		t.Errorf("the failover reports %+v and %q", p.Loss, p.Notes)
	}
	west.restart()
	west.awaitStatus("one group", func(s protocol.MirrorStatus) bool { return len(s.Groups) == 1 })
	west.refused("troupe mirror delete m", "mirror", "failback", "m", "--from", east.bootstrap, "--yes")
}
