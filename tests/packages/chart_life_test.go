//go:build integration

package packages

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// quickly shortens the chart's pauses.
const quickly = `--set=rollout.minReadySeconds=2,config.auto\.balance\.interval\.ms=3000`

// startForChart skips the test unless the most costly ones run.
func startForChart(t *testing.T) *kubelet {
	if os.Getenv("TROUPE_FULL") != "all" {
		t.Skip("it takes minutes: run it with TROUPE_FULL=all")
	}
	t.Parallel()
	broker.RequireRoom(t)
	k := startKubernetes(t)
	k.defineCustomKinds()
	return k
}

// upgrade changes some values of the release.
func (k *kubelet) upgrade(args ...string) {
	k.t.Helper()
	output(k.t, k.helm(append(args, "--reuse-values")...))
}

// rollAndScale is a rollout with one node down, and 3 to 5 to 3 nodes.
func rollAndScale(k *kubelet, l *load) {
	zones := ""
	for _, n := range l.awaitNodes(3).Nodes {
		zones += n.Rack + " "
	}
	contains(k.t, zones, "zone-0", "zone-1", "zone-2")
	rollWithOneNodeDown(k, l, func() { k.upgrade(`--set=config.num\.partitions=2`) })
	before := k.founders()
	k.upgrade("--set=replicas=5", "--wait")
	l.awaitNodes(5)
	l.progress("3 to 5 nodes")

	topics := kadm.NewClient(l.client)
	_, err := topics.CreateTopic(k.ctx, 1, 4, nil, "wide")
	must(k.t, err)
	refused(k.t, k.helm("--reuse-values", "--set=replicas=3"), "pre-upgrade")
	contains(k.t, read(k.t, k.awaitPod("troupe-scale", isUnready).logFile()), "wide/0 has 4 replicas")
	_, err = topics.DeleteTopic(k.ctx, "wide")
	must(k.t, err)
	// The only replicas of some partitions are on the leaving nodes, so a stop before the drain shows.
	_, err = topics.CreateTopic(k.ctx, 10, 1, nil, "narrow")
	must(k.t, err)

	k.upgrade("--set=replicas=3", "--wait")
	l.awaitNodes(3)
	l.progress("5 to 3 nodes")
	if k.founders() != before {
		k.t.Error("scaling has restarted a pod")
	}
}

func TestChartLife(t *testing.T) {
	k := startForChart(t)
	defer k.close()
	k.upgrade(quickly, "--wait")
	l := startLoad(k, "troupe:9092")
	rollAndScale(k, l)

	// A removed node returns with its old volume. A drain is cancelled, and a rollback drains too.
	k.upgrade("--set=replicas=4", "--wait")
	l.awaitNodes(4)
	k.kubectl("annotate", "statefulset/troupe", "troupe/scale-to=3")
	k.awaitStatus("drained")
	k.upgrade("--set=replicas=4")
	l.awaitNodes(4)
	output(t, k.command("helm", "rollback", "troupe", "2", "--wait"))
	l.awaitNodes(3)
	l.progress("rollback from 4 to 3 nodes")

	// A topic with one replica holds the rollout. A wrong setting takes down only one pod.
	before := k.founders()
	k.upgrade(`--set=config.num\.partitions=many`)
	k.awaitStatus("such as narrow/")
	k.upgrade("--set=rollout.interruptTopics={nar*}")
	k.awaitSuccessor(before[2], isUnready)
	k.awaitStatus("troupe-2 is not ready")
	l.progress("wrong setting")
	k.upgrade(`--set=config.num\.partitions=3`, "--wait")
	for _, p := range before {
		if p.deleted.Err() == nil {
			t.Errorf("helm has not waited for the restart of %s", p.Metadata.Name)
		}
	}
	k.checkStops()
	l.progress("fixed setting")
	killAll(k, l)
	l.verify()

	k.upgrade("--set=auth.enabled=true,rollout.allowFullRestart=true,external.enabled=true", "--wait")
	operator := k.awaitPod("troupe-operator", isReady)
	list := operator.inContainer(operator.Spec.Containers[0], "node", "list", "--user=admin", "-b", "troupe-0-external.balancer.test:9094")
	contains(t, output(t, list), "troupe-2-external.balancer.test:9094")
}

// TestChartGrowsFromOneNode also runs the worker and the console without TLS and logins.
func TestChartGrowsFromOneNode(t *testing.T) {
	k := startForChart(t)
	defer k.close()
	k.upgrade(values("single"), quickly, "--wait")
	l := startLoad(k, "troupe:9092")
	console := k.awaitPod("troupe-console", isReady)
	for _, page := range []string{consolePage, "/connectors", "/schemas"} {
		wait.NoError(t, patience, func() error { return console.get("127.0.0.1:9645", "localhost:9645", page) })
	}
	k.upgrade(`--set=config.num\.partitions=2`, "--wait")
	l.progress("restart")
	k.upgrade("--set=replicas=3,rollout.interruptTopics={*}", "--wait")
	nodes := output(t, k.awaitPod("troupe-2", isReady).troupe("node", "list", "-b", "localhost:9092"))
	for i := range 3 {
		contains(t, nodes, fmt.Sprint("troupe-", i, ".troupe-nodes"))
	}
	l.progress("1 to 3 nodes")
	for _, name := range []string{"troupe-0", "troupe-connect", "troupe-console", "troupe-operator"} {
		p := k.awaitPod(name, isReady)
		withTemporaryFile := p.inContainer(p.Spec.Containers[0], "produce", "sorted", "--json", "--order-by-time", "-b",
			"troupe:9092")
		withTemporaryFile.Stdin = strings.NewReader(fmt.Sprintf(`{"value":"a","timestamp":%d}`, time.Now().UnixMilli()))
		output(t, withTemporaryFile)
	}
	l.verify()
}
