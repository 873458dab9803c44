//go:build integration

package worker_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
)

const (
	unsignedMode = "bigint.unsigned.handling.mode"
	mysqlClass   = "io.debezium.connector.mysql.MySqlConnector"
)

// formProbe stands in for a built-in source, and reports the forms with which its task opens.
func formProbe() *connect.Connector {
	source := *counterSource
	source.Class = mysqlClass
	source.Aliases = []string{"Probe"}
	source.Java = []connect.JavaClass{{Name: mysqlClass}}
	source.Settings = append([]connect.Setting{{Name: unsignedMode, Default: "precise"},
		{Name: "string.format", Default: "logical"}}, source.Settings...)
	source.OpenSource = func(ctx context.Context, task *connect.SourceTask) (connect.Source, error) {
		c := task.Config
		task.Report("forms", c.Text("key.partitioning")+" "+c.Text(unsignedMode)+" "+c.Text("string.format"))
		return counterSource.OpenSource(ctx, task)
	}
	return &source
}

func awaitForms(c *connecttest.Cluster, name, want string) {
	c.Await("the forms "+want+" of "+name, func() bool {
		tasks := c.Status(name).Tasks
		return len(tasks) > 0 && tasks[0].Details["forms"] == want
	})
}

func writeOffsets(c *connecttest.Cluster, name string, values map[string]string) {
	for field, value := range values {
		c.Broker.Write("troupe-connect-offsets", kgo.KeyStringRecord(fmt.Sprintf(`{%q:%q}`, field, name), value))
	}
}

func TestAnOlderNameKeepsItsFormsThroughAPurge(t *testing.T) {
	t.Parallel()
	c := connecttest.Start(t, formProbe())
	const row = `{"settings":{"name":%q,"connector.class":%q,"count":"0","topic":"t"%s},"tasks":1,` +
		`"target":"STOPPED","change":"1"}`
	const mark, safe = `,"__troupe.java":"true"`, `{"bigint.unsigned.handling.mode":"precise"}`
	for name, old := range map[string]struct {
		records        map[string]string
		settings, want string
	}{
		"of3": {nil, "", "value long physical"},
		"of4": {map[string]string{"edition": "2"}, mark + `,"snapshot.altered.scope":"values"`,
			"bytes long physical"},
		"of6": {map[string]string{"edition": `"0.6"`}, mark, "bytes long logical"},
		"of7": {map[string]string{"edition": `"0.6"`, "defaults": safe}, mark, "bytes precise logical"},
		"chosen": {map[string]string{"edition": `"0.6"`, "defaults": safe}, mark + `,"troupe.edition":"0.5"`,
			"bytes long physical"},
	} {
		writeOffsets(c, name, old.records)
		c.Broker.Write("troupe-connect-configs", kgo.KeyStringRecord(name,
			fmt.Sprintf(row, name, mysqlClass, old.settings)))
		must(t, c.Worker.SetState(t.Context(), name, worker.Running))
		awaitForms(c, name, old.want)
		info, err := c.Worker.Patch(t.Context(), name, map[string]*string{"count": new("1")})
		if must(t, err); len(info.Settings) != 4 {
			t.Errorf("%s shows %v", name, info.Settings)
		}
		must(t, c.Worker.Purge(t.Context(), name))
		c.Put(name, "connector.class="+mysqlClass, "count=0", "topic=again")
		awaitForms(c, name, old.want)
	}
	c.Put("new", "connector.class="+mysqlClass, "count=1", "topic=t")
	awaitForms(c, "new", "bytes precise logical")
}

func TestTheEditionOfAFileIsObeyedBeforeItIsRefused(t *testing.T) {
	t.Parallel()
	c := connecttest.Start(t, formProbe())
	writeOffsets(c, "file", map[string]string{"edition": `"0.6"`, "defaults": "{}"})
	client, err := sdk.Connect(t.Context(), strings.Join(c.Broker.Addrs(), ","))
	must(t, err)
	defer client.Close()
	options := worker.Options{Client: client, Connectors: []*connect.Connector{formProbe()}}
	settings := connecttest.Settings("name=file", "connector.class=Probe", "count=0", "topic=t", "troupe.edition=0.6")
	if _, err := worker.Run(t.Context(), options, settings); !strings.Contains(fmt.Sprint(err), "troupe.edition") {
		t.Fatalf("the setting is accepted: %v", err)
	}
	delete(settings, "troupe.edition")
	running, err := worker.Run(t.Context(), options, settings)
	must(t, err)
	defer running.Close()
	c.Await("the older form", func() bool {
		return running.Statuses()[0].Tasks[0].Details["forms"] == "value long logical"
	})
}

func TestAWorkerWaitsForThoseOfAnOlderRelease(t *testing.T) {
	t.Parallel()
	c := connecttest.Start(t, formProbe())
	settings := []string{"connector.class=Probe", "count=0", "topic=t"}
	c.Put("in", settings...)
	c.Worker.Close()

	older := c.Broker.NewClient()
	timeout := int32(2 * time.Minute.Milliseconds())
	join := kmsg.JoinGroupRequest{Group: "troupe-connect", SessionTimeoutMillis: timeout,
		RebalanceTimeoutMillis: timeout, ProtocolType: "connect",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "troupe", Metadata: []byte("{}")}}}
	c.Await("the older worker", func() bool {
		joined, err := join.RequestWith(t.Context(), older)
		must(t, err)
		join.MemberID = joined.MemberID
		synced, err := (&kmsg.SyncGroupRequest{Group: join.Group, Generation: joined.Generation,
			MemberID: joined.MemberID, ProtocolType: joined.ProtocolType,
			Protocol: joined.Protocol}).RequestWith(t.Context(), older)
		return err == nil && joined.ErrorCode == 0 && synced.ErrorCode == 0
	})
	c.Worker = c.AddWorker("newer")
	c.Await("the refusal of a change", func() bool {
		_, _, err := c.Worker.Put(t.Context(), "in", connecttest.Settings(settings...))
		return errors.Is(err, worker.ErrRefused)
	})
	if err, state := c.Worker.Health(), c.Status("in").State; err != nil || state != worker.Unassigned {
		t.Errorf("the waiting worker has the health %v, and its connector is %s", err, state)
	}
	_, err := (&kmsg.LeaveGroupRequest{Group: join.Group, MemberID: join.MemberID,
		Members: []kmsg.LeaveGroupRequestMember{{MemberID: join.MemberID}}}).RequestWith(t.Context(), older)
	must(t, err)
	awaitForms(c, "in", "value precise logical")
	c.Put("in", settings...)
}

func TestANewNameSurvivesARollbackOnlyWhileTheLevelIsHeld(t *testing.T) {
	t.Parallel()
	for held, want := range map[string]string{"7": "format defaults edition", "8": "format"} {
		c := connecttest.StartWith(t, worker.Options{Connectors: []*connect.Connector{formProbe()}},
			embed.Set("feature.level.hold", held))
		c.Put("new", "connector.class=Probe", "count=0", "topic=t")
		awaitForms(c, "new", "value precise logical")
		var fields []string
		for _, r := range c.Broker.ReadAll("troupe-connect-offsets") {
			if field, isOfName := strings.CutSuffix(string(r.Key), `":"new"}`); isOfName {
				fields = append(fields, strings.TrimPrefix(field, `{"`))
			}
		}
		if got := strings.Join(fields, " "); got != want {
			t.Errorf("level %s has the records %q, want %q", held, got, want)
		}
	}
}
