//go:build integration

package console

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
)

// sourceUser is the mirror's user at its source.
const sourceUser = "copier"

// addMirror starts a source with logins, and has a node mirror it as "old". The source has a topic
// that cannot be copied, and a group with a hostile name.
func addMirror(t *testing.T, n *node) (source *node) {
	source = startSecuredWithoutBrowser(t, "offsets.topic.num.partitions=1")
	source.addUser(t, sourceUser, kadm.NewACLs().Topics("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs),
		kadm.NewACLs().Groups("*").Clusters().Operations(kadm.OpDescribe))
	for on, topics := range map[*node][]string{source: {"orders", "payroll", "taken"}, n: {"taken"}} {
		for _, topic := range topics {
			_, err := on.Admin.CreateTopic(t.Context(), 1, 1, nil, topic)
			must(t, err)
			must(t, on.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(on.Addr)}).FirstErr())
		}
	}
	must(t, source.Admin.CommitAllOffsets(t.Context(), browser.Hostile, kadm.Offsets{"orders": {0: {Topic: "orders", LeaderEpoch: -1}}}))
	properties := filepath.Join(t.TempDir(), "source.properties")
	must(t, os.WriteFile(properties, fmt.Appendf(nil, "bootstrap.servers=%s\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n"+
		"sasl.username=%s\nsasl.password=%s\n", source.Addr, sourceUser, passwordOf(sourceUser)), 0o600))
	out, err := broker.Command(t, "mirror", "create", "old", "--from", properties, "--skip-acls",
		"-b", n.Addr, "--user", administrator, "--password-file", passwordFile(t, administrator)).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "is created, but does not copy the topic taken") {
		t.Fatalf("%v: %s", err, out)
	}
	return source
}

func TestMirrors(t *testing.T) {
	t.Parallel()
	n := startSecured(t, "offsets.topic.num.partitions=1")
	tab := n.openAs(t, administrator)
	tab.Visit("mirrors")
	tab.Expect("There are no mirrors", "troupe mirror create old")
	source := addMirror(t, n)
	admin := newPortClient(t, n.Console).logIn(administrator)
	rightsAwait(admin, "/mirror?name=old", "onerror")
	rightsAwait(admin, "/mirror?name=old", "with other records")

	tab.Visit("mirrors")
	tab.Expect("old", "Copying", source.Addr)
	tab.Audit("mirrors")
	tab.Follow("old")
	tab.Follow("Pause")
	tab.Audit("mirror-pause")
	tab.Confirm()
	tab.Expect("The mirror is paused.", "Paused", "Stopped", "troupe topic delete taken", browser.Hostile)
	must(t, source.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	tab.Audit("mirror")
	tab.Follow("Resume")
	tab.Confirm()
	tab.Expect("The mirror is resumed.", "Copying")
	tab.Follow("Pause")
	txnRunShown(t, tab)
	tab.Visit("mirror?name=old")
	tab.Expect("Paused")

	tab.Visit("topic?name=orders")
	tab.Expect("Read-only copy", "Only the mirror old writes")
	tab.ExpectNot("Delete records")
	tab.Audit("topic-copy")
	tab.Follow("Show mirror")
	tab.Expect("Time left")
}

func TestMirrorsNeedRightsAndShowNoCredentials(t *testing.T) {
	t.Parallel()
	n := startSecuredWithoutBrowser(t, "offsets.topic.num.partitions=1")
	addMirror(t, n)
	n.addUser(t, "reader", kadm.NewACLs().Topics("orders").Operations(kadm.OpRead))
	n.addUser(t, "viewer", kadm.NewACLs().Clusters().Topics("orders").Operations(kadm.OpDescribe))
	admin := newPortClient(t, n.Console).logIn(administrator)
	reader := newPortClient(t, n.Console).logIn("reader")
	viewer := newPortClient(t, n.Console).logIn("viewer")
	rightsAwait(admin, "/mirror?name=old", "with other records")
	if page := rightsAwait(admin, "/mirror?name=old", "onerror"); strings.Contains(page, "<img src=x") {
		t.Errorf("the name of a group has become markup:\n%s", page)
	}

	for _, address := range []string{"/mirrors", "/mirror?name=old", "/mirror-pause?name=old", "/mirror-resume?name=old"} {
		if status, page := admin.send(address, ""); status != http.StatusOK || strings.Contains(page, sourceUser) {
			t.Errorf("%s has the status %d, or the source's login:\n%s", address, status, page)
		}
		reader.expect(http.StatusForbidden, "DESCRIBE on the cluster", address, "")
	}
	viewer.expect(http.StatusForbidden, "ALTER on the cluster", "/mirror-pause?name=old", "")
	viewer.expect(http.StatusForbidden, "ALTER on the cluster", "/mirror-resume?name=old", "")
	page := rightsAwait(viewer, "/mirror?name=old", "orders")
	for _, hidden := range []string{"payroll", "topic delete taken", "onerror", "mirror-pause"} {
		if strings.Contains(page, hidden) {
			t.Errorf("the viewer sees %s:\n%s", hidden, page)
		}
	}
	reader.expect(http.StatusOK, "Read-only copy", "/topic?name=orders", "")
	admin.expect(http.StatusConflict, "copy of the mirror old", "/delete-records?topic=orders", "")
	admin.expect(http.StatusConflict, "copy of the mirror old", "/add-partitions?topic=orders", "")
	admin.expect(http.StatusNotFound, "There is no mirror", "/mirror?name=new", "")
}
