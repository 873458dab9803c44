//go:build integration

package streams_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestResetDeletesOnlyTheApplicationsStateAndLocalStoresNotice(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	cluster.Write("in", kgo.KeyStringRecord("k", "v"))
	operator, onDisk := admin.NewClient(cluster.NewClient()), streams.Config{Dir: t.TempDir()}
	catchUp(t, cluster, counting("n", "retired", "reused"), onDisk)
	r := startApp(t, cluster, retiring(counting("n"), "retired", "reused"), onDisk)
	stop, err := startNamed(t, r.client, "app-eu", counting("m"))
	if err := errors.Join(err, r.AwaitRunning(t.Context())); err != nil {
		t.Fatal(err)
	}
	stop()
	deleteTopic(t, cluster, "app-reused-changelog")
	cluster.CreateTopic("app-reused-changelog", 1)

	if _, err := operator.ResetStreams(t.Context(), "app"); !errors.Is(err, admin.ErrGroupHasMembers) {
		t.Fatal(err)
	}
	group, err := operator.DescribeGroup(t.Context(), "app")
	if err != nil || group.Protocol != "troupe-streams" || fmt.Sprint(group.Members[0].Assigned) != "map[in:[0]]" || group.Lag != 0 {
		t.Fatal(group, err)
	}
	r.stop(t)
	const want = "&{app [{app-n-changelog changelog 1} {app-retired-changelog changelog 1} {app-topology topology 2}] [in]} <nil>"
	if got := fmt.Sprint(operator.PlanStreamsReset(t.Context(), "app")); got != want {
		t.Fatal(got)
	}
	if got := fmt.Sprint(operator.ResetStreams(t.Context(), "app")); got != want {
		t.Fatal(got)
	}
	const others = "app-eu-m-changelog app-eu-topology app-eu.dead-letters app-reused-changelog app.dead-letters in m n retired reused"
	if got := topicNames(t, cluster); got != others {
		t.Fatal(got)
	}
	if _, err := operator.ResetStreams(t.Context(), "app"); !errors.Is(err, admin.ErrUnknownApplication) {
		t.Fatal(err)
	}
	catchUp(t, cluster, counting("n"), onDisk)
	if got := byKey(cluster, "n"); got != "map[k:[1 2 1 2]]" {
		t.Fatal(got)
	}
}

func TestAnInterruptedResetKeepsTheApplicationFromRunning(t *testing.T) {
	t.Parallel()
	cluster := clusterWithInput(t)
	catchUp(t, cluster, counting("m", "n"), inMemory)
	markReset(t, cluster)
	for _, step := range []func(){
		func() {
			if _, err := kadm.NewClient(cluster.NewClient()).DeleteGroup(t.Context(), "app"); err != nil {
				t.Fatal(err)
			}
		},
		func() { deleteTopic(t, cluster, "app-m-changelog") },
	} {
		step()
		wantError(t, startApp(t, cluster, counting("m", "n"), inMemory).failure(t), "run 'troupe streams reset app' again")
	}
	if _, err := admin.NewClient(cluster.NewClient()).ResetStreams(t.Context(), "app"); err != nil {
		t.Fatal(err)
	}
	catchUp(t, cluster, counting("m", "n"), inMemory)
	if got := byKey(cluster, "n"); got != "map[k:[1 1]]" {
		t.Fatal(got)
	}
}

// markReset writes the record with which a reset begins.
func markReset(t *testing.T, cluster *embed.Cluster) {
	t.Helper()
	mark := &kgo.Record{Topic: "app-topology", Key: []byte("reset "), Value: []byte(`{"application":"app","type":"reset"}`)}
	if err := cluster.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(), mark).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func TestATaskWithoutOffsetsLooksForAResetThatBeganAfterTheStart(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("in", 1)
	both := streams.Config{InMemory: true, Standbys: 1}
	first := startApp(t, cluster, counting("n"), both)
	wait.Equal(t, time.Minute, "in/0 active running map[in:0]", func() string { return taskLines(first.App) })
	second := startApp(t, cluster, counting("n"), both)
	wait.Equal(t, time.Minute, "in/0 standby running map[]", func() string { return taskLines(second.App) })
	markReset(t, cluster)
	first.stop(t)
	wantError(t, second.failure(t), "a reset of app has begun")
}

func TestBothRemediesForLostStateWork(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("in", 3) // two stay without offsets
	operator, onDisk := admin.NewClient(cluster.NewClient()), streams.Config{Dir: t.TempDir()}
	lose := func() {
		cluster.Write("in", kgo.KeyStringRecord("k", "v"))
		catchUp(t, cluster, counting("n"), onDisk)
		deleteTopic(t, cluster, "app-n-changelog")
		wantError(t, startApp(t, cluster, counting("n"), onDisk).failure(t), "'troupe streams reset app'", "'troupe group seek app in=+0'")
	}
	lose()
	resets, err := operator.ResetGroup(t.Context(), "app", admin.ResetTarget{Topic: "in", To: admin.ShiftBy(0)})
	if err != nil || len(resets) != 1 || !resets[0].Streams {
		t.Fatal(resets, err)
	}
	lose()
	if _, err := operator.ResetStreams(t.Context(), "app"); err != nil {
		t.Fatal(err)
	}
	catchUp(t, cluster, counting("n"), onDisk)
	if got := byKey(cluster, "n"); got != "map[k:[1 1 1 2]]" {
		t.Fatal(got)
	}
}
