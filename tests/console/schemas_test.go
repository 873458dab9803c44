//go:build integration

package console

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
)

// changeWay carries out the questions of the administrator: with the button, or with the command.
type changeWay struct {
	*browser.Tab
	t       *testing.T
	inShell bool
}

// inBothWays runs steps once in each way. suffix keeps their names apart.
func inBothWays(t *testing.T, tab *browser.Tab, program string, steps func(w changeWay, suffix string)) {
	t.Helper()
	steps(changeWay{tab, t, false}, "1")
	if _, err := exec.LookPath(program); err != nil && program != "troupe" {
		t.Logf("the commands are not run: %v", err)
		return
	}
	steps(changeWay{tab, t, true}, "2")
}

// audit checks a page in one of the ways.
func (w changeWay) audit(name string) {
	w.t.Helper()
	if !w.inShell {
		w.Audit(name)
	}
}

// carryOut makes the change on the page. The command of a new password gets that of "new".
func (w changeWay) carryOut() {
	w.t.Helper()
	w.Expect("Equivalent command")
	w.ExpectNot(passwordOf(""))
	if !w.inShell {
		if status := w.Confirm(); status != http.StatusOK {
			w.t.Fatalf("the change has the status %d:\n%s", status, w.Text("main"))
		}
		return
	}
	troupe, err := broker.Executable()
	must(w.t, err)
	bin := w.t.TempDir()
	must(w.t, os.Symlink(troupe, filepath.Join(bin, "troupe")))
	script := w.Text(".question code")
	c := exec.Command("bash", "-ec", script)
	c.Dir = bin
	c.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + bin, "TROUPE_PASSWORD=" + passwordOf(administrator),
		"NATS_PASSWORD=" + passwordOf(administrator), "TROUPE_NEW_PASSWORD=" + passwordOf("new")}
	if out, err := c.CombinedOutput(); err != nil {
		w.t.Fatalf("%s\n%v: %s", script, err, out)
	}
}

// schemaOfOrder returns an Avro record with more fields.
func schemaOfOrder(more string) string {
	return `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long"},{"name":"to","type":"Address"},` +
		`{"name":"state","type":{"type":"enum","name":"State","symbols":["OPEN","PAID","SHIPPED"]},"default":"OPEN"}` + more + `]}`
}

func TestSchemaPages(t *testing.T) {
	t.Parallel()
	n := startSecured(t)
	registry, err := sr.NewClient(sr.URLs(n.Registry), sr.BasicAuth(administrator, passwordOf(administrator)))
	must(t, err)
	register := func(subject string, s sr.Schema) {
		_, err := registry.CreateSchema(t.Context(), subject, s)
		must(t, err)
	}
	_, err = n.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	for _, subject := range []string{"address", ":.test:address"} {
		register(subject, sr.Schema{Schema: `{"type":"record","name":"Address","namespace":"shop","fields":[{"name":"city","type":"string"}]}`})
	}
	references := []sr.SchemaReference{{Name: "shop.Address", Subject: "address", Version: 1}}
	register("orders-value", sr.Schema{Schema: schemaOfOrder(`,{"name":"fax","type":"string"}`), References: references})
	register("orders-value", sr.Schema{Schema: schemaOfOrder(`,{"name":"note","type":["null","string"],"default":null}`),
		References: references})
	register("bills-value", sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Bill { repeated int64 cents = 1; }`})
	register("huge", sr.Schema{Type: sr.TypeJSON, Schema: `{"examples":[` + strings.Repeat(`"<b class=injected>",`, 40_000) + `1]}`})

	tab := n.openAs(t, administrator)
	tab.Visit("schemas?subjects.sort=-version")
	tab.Expect("orders-value\tAvro\t2\tBACKWARD\torders", "bills-value\tProtobuf", ":.test:address")
	tab.Audit("schemas")
	tab.Follow("orders-value")
	tab.Expect(`{"name": "id", "type": "long"},`, "from the registry", "Refers to")
	tab.Audit("subject")
	tab.Follow("Changes")
	tab.Expect("Backward compatible", "Not forward compatible", "fax\tremoved", "note\tadded")
	if added := tab.Text(".schema-added"); strings.Count(added, "name") != 1 || !strings.Contains(added, `"note"`) {
		t.Errorf("the added lines are %q", added)
	}
	tab.Audit("schema-diff")
	tab.Visit(web.SubjectURL("address"))
	tab.Expect("Used by", "orders-value")
	tab.Visit(web.SubjectURL("huge"))
	tab.Expect("more lines are left out")
	if file := tab.Download("Download"); strings.Count(file, "injected") != 40_000 {
		t.Errorf("the download has %d bytes", len(file))
	}

	inBothWays(t, tab, "troupe", func(w changeWay, suffix string) { changeSchemas(w, registry, ":.test:"+browser.Hostile+":"+suffix) })

	n.addUser(t, "ann", kadm.NewACLs().Topics("bills").Operations(kadm.OpRead))
	tab = n.openAs(t, "ann")
	tab.Visit("schemas")
	tab.Expect("bills-value\tProtobuf\t1\tBACKWARD")
	tab.ExpectNot("orders")
	tab.Follow("bills-value")
	tab.Expect("repeated int64 cents = 1;", "READWRITE")
	if status := tab.Visit(web.SubjectURL("orders-value")); status != http.StatusForbidden {
		t.Errorf("another's subject has the status %d", status)
	}
}

// changeSchemas takes a subject through every action.
func changeSchemas(w changeWay, registry *sr.Client, subject string) {
	ctx := w.t.Context()
	expectVersions := func(want ...int) {
		w.t.Helper()
		if got, err := registry.SubjectVersions(sr.WithParams(ctx, sr.ShowDeleted), subject); !slices.Equal(got, want) {
			w.t.Fatalf("the versions are %v (%v), want %v", got, err, want)
		}
	}
	w.Visit("register-schema")
	w.Fill("subject", subject, "schema", schemaOfOrder(""), "references", "\n shop.Address = address\n")
	w.Follow("Check")
	w.carryOut()
	w.Visit(web.SubjectURL(subject))
	w.Follow("New version")
	w.Fill("schema", schemaOfOrder(`,{"name":"total","type":"long"}`))
	w.Follow("Check")
	w.Expect("not compatible at the level BACKWARD", "total")
	w.audit("schema-refused")
	w.Fill("schema", schemaOfOrder(fmt.Sprintf(`,{"name":"total","type":"long","default":0,"doc":%q}`, browser.Hostile)))
	w.Follow("Check")
	w.Expect("Compatible at the level BACKWARD", "total\tadded")
	w.audit("schema-question")
	w.carryOut()
	expectVersions(1, 2)

	for _, step := range [][]string{{"FULL", "FULL\nset for the subject"}, {"inherit", "BACKWARD\nfrom the registry"}} {
		w.Visit(web.URL("set-compatibility", "name", subject))
		w.Fill("level", step[0])
		w.Follow("Continue")
		w.carryOut()
		w.Visit(web.SubjectURL(subject))
		w.Expect(step[1])
	}

	w.FollowIn("version 1", "Delete")
	w.Fill("permanent", "on")
	w.Follow("Continue")
	w.carryOut()
	expectVersions(2)
	w.Visit(web.URL("delete-schema", "name", subject))
	w.Follow("Continue")
	w.carryOut()
	expectVersions(2)
	if status := w.Visit(web.SubjectURL(subject)); status != http.StatusNotFound {
		w.t.Errorf("a deleted subject has the status %d", status)
	}
}

func TestSectionsExplainHowToSwitchThemOn(t *testing.T) {
	t.Parallel()
	browser.Need(t)
	tab := browser.Open(t, startAlone(t, "-b", broker.Serve(t, nil)))
	for address, want := range map[string]string{"schemas": "--registry localhost:8081", "jetstream": "--nats localhost:4222",
		"rules": "authorizer.class.name=acl", "rights": "Access control is off", "users": "Access control is off"} {
		tab.Visit(address)
		tab.Expect(want)
	}
	tab.Visit("grant-role?user=ann")
	tab.Fill("topic", "orders")
	tab.Follow("Continue")
	tab.Expect("neither enforces nor accepts ACLs")
}
