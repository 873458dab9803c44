package admin

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol/progress"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

func reportsThrottle() Throttle {
	return Throttle{2, vitals.Throttle{User: "ann", ClientID: "reports", Host: "10.0.0.1", Topics: []string{"orders"},
		Share: 0.9, Quota: vitals.Quota{Setting: "consumer_byte_rate", Value: 10240, ClientID: "*"}}}
}

func TestOnlyAMembersOwnThrottleExplainsItsLag(t *testing.T) {
	for name, change := range map[string]func(*Throttle){
		"":               func(*Throttle) {},
		"another client": func(t *Throttle) { t.ClientID = "billing" },
		"another host":   func(t *Throttle) { t.Host = "10.0.0.2" },
		"another topic":  func(t *Throttle) { t.Topics = []string{"returns"} },
		"its producer":   func(t *Throttle) { t.Quota.Setting = "producer_byte_rate" },
		"a short delay":  func(t *Throttle) { t.Share = 0.05 },
	} {
		throttle := reportsThrottle()
		change(&throttle)
		if throttle.slowsReader(&Member{Client: "reports", Host: "/10.0.0.1"}, "orders") != (name == "") {
			t.Errorf("%q is judged wrongly", name)
		}
	}
}

func TestAThrottledGroupIsNeitherStuckNorShortOfConsumers(t *testing.T) {
	for pace, want := range map[progress.State]Severity{progress.Growing: SeverityNotice,
		progress.Overdue: SeverityNotice, progress.FallingBehind: SeverityWarning} {
		in, g := newTimelineInquiry(), &groupFacts{name: "reports", members: []memberFacts{{}}}
		in.Watch = DefaultWatch
		backlog := []*partitionBacklog{{partitionRef: partitionRef{"orders", 0}, owner: &g.members[0],
			bounds: &logBounds{0, 500, 500}, verdict: progress.Verdict{Pace: pace}, throttle: new(reportsThrottle())}}
		causes, findings := in.backlogCauses(g, backlog), in.findingsOfGroup(g, backlog)
		if len(causes) != 1 || causes[0].Reason != ReasonThrottled || len(findings) != 1 {
			t.Fatalf("%v: %+v", pace, causes)
		}
		raise := []string{"troupe quota set --for-client reports --consume 20480"}
		if f := findings[0]; f.Severity != want || !slices.Equal(f.Commands, raise) {
			t.Errorf("%v: %+v", pace, f)
		}
	}
}

func TestAThrottledWorkerChangesTheRemedyOfABacklog(t *testing.T) {
	f := Finding{Topics: []string{"orders"}, Remedy: "Add workers."}
	q := &Queue{Members: []Member{{Client: "reports", Host: "/10.0.0.1"}}}
	newTimelineInquiry().blameThrottle(&f, q, []Throttle{reportsThrottle()})
	want := "Node 2 delays client reports, user ann, address 10.0.0.1 for 90 % of the time, " +
		"by consumer_byte_rate 10 KiB/s for each client ID."
	if !slices.Equal(f.Evidence, []string{want}) || len(f.Commands) != 1 {
		t.Errorf("got %+v", f)
	}
}

func TestUsageAddsUpNodesAndPrefixes(t *testing.T) {
	replies := make([]nodeReply, 3)
	for i := range replies {
		replies[i].node.NodeID = int32(i + 1)
	}
	if _, err := sumUsage(replies, nil); !errors.Is(err, ErrNotReported) {
		t.Errorf("nodes of an older release give %v", err)
	}
	for i := range 2 {
		replies[i].Usage = &vitals.Usage{Topics: map[string]vitals.TopicUsage{"shop.orders": {Stored: 1000},
			"shop.eu.orders": {Stored: 100}, "dlq.shop.jobs": {Stored: 10}, "logs": {Stored: 1}}}
	}
	u, err := sumUsage(replies, []int32{4})
	if err != nil || !slices.Equal(u.Missing, []int32{3, 4}) {
		t.Fatalf("got %+v, %v", u, err)
	}
	for want, prefixes := range map[string][]string{
		"shop. 2200;dlq.shop. 20;logs 2;": nil,
		"shop. 2200;shop.eu. 200;no 0;":   {"shop.eu.", "shop.", "no"},
		"shop. 2200;dlq. 20;":             {"dlq.", "shop.", "shop."},
	} {
		got := ""
		for _, row := range u.ByPrefix(prefixes...) {
			got += fmt.Sprintf("%s %d;", row.Name, row.StoredBytes)
		}
		if got != want {
			t.Errorf("%q: got %s", prefixes, got)
		}
	}
}
