//go:build integration

package console

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// rightsAwait waits until a page has a text, and returns the page.
func rightsAwait(c *portClient, address, text string) string {
	c.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		_, body := c.send(address, "")
		if strings.Contains(body, text) {
			return body
		}
		if time.Now().After(end) {
			c.t.Fatalf("%s lacks %q:\n%s", address, text, body)
		}
	}
}

func TestWhatAUserMayNotSeeIsUnknown(t *testing.T) {
	t.Parallel()
	n := startSecuredWithoutBrowser(t)
	_, err := n.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	must(t, n.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-time.Hour)}).FirstErr())
	must(t, n.Admin.CommitAllOffsets(t.Context(), "shipping", kadm.Offsets{"orders": {0: {Topic: "orders", LeaderEpoch: -1}}}))
	broker.AwaitCoordinators(t, n.Kafka)
	n.addUser(t, "groups", kadm.NewACLs().Groups("*").Operations(kadm.OpDescribe))
	n.addUser(t, "viewer", kadm.NewACLs().Groups("*").Topics("*").Operations(kadm.OpDescribe))
	n.addUser(t, "cluster", kadm.NewACLs().Clusters().Operations(kadm.OpDescribe))
	run := func(user, want string, args ...string) string {
		t.Helper()
		out, _ := broker.Command(t, append(args, "-b", n.Addr, "--user", user, "--password-file", passwordFile(t, user))...).Output()
		if !strings.Contains(string(out), want) {
			t.Errorf("%q as %s lacks %q:\n%s", args, user, want, out)
		}
		return string(out)
	}

	viewer := newPortClient(t, n.Console).logIn("viewer")
	rightsAwait(viewer, "/", "shipping")
	for _, page := range []string{"/topics", "/topic?name=orders", "/groups", "/group?name=shipping"} {
		viewer.expect(http.StatusOK, "", page, "")
	}
	for line := range strings.Lines(n.Log()) {
		if strings.Contains(line, "access denied") && strings.Contains(line, "DescribeCluster") {
			t.Errorf("browsing has logged %s", line)
		}
	}

	run("groups", "not everything could be checked", "explain", "group", "shipping")
	run("viewer", "lag 1 records, - s", "group", "describe", "shipping")
	if out := run("viewer", "shipping", "group", "describe", "shipping", "--json"); strings.Count(strings.ReplaceAll(out, " ", ""), `"lag_seconds":null`) != 2 {
		t.Errorf("an unknown age is not null:\n%s", out)
	}
	run("cluster", "(DESCRIBE_CONFIGS)", "doctor")

	cluster := newPortClient(t, n.Console).logIn("cluster")
	rightsAwait(cluster, "/", "of all groups")
	rightsAwait(cluster, "/", "the partitions of some topics")
	rightsAwait(cluster, "/node?id=1", "are not counted")

	admin := newPortClient(t, n.Console).logIn(administrator)
	admin.expect(http.StatusBadRequest, "matches everybody", "/add-user", "user=*&password=a&again=a")
	admin.expect(http.StatusOK, "for everybody (*)?", "/grant-role", "user=*&role=reader&topic=orders")
}
