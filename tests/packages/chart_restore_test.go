//go:build integration

package packages

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// awaitMatch returns a pod whose log matches a pattern, and the last group of the last match.
func (k *kubelet) awaitMatch(prefix, pattern string) (*pod, string) {
	k.t.Helper()
	var matches [][]string
	p := k.awaitPod(prefix, func(p *pod) bool {
		log, _ := os.ReadFile(p.logFile())
		matches = regexp.MustCompile(pattern).FindAllStringSubmatch(string(log), -1)
		return matches != nil
	})
	last := matches[len(matches)-1]
	return p, last[len(last)-1]
}

// operate runs a command in the operator's pod, once that is ready.
func (k *kubelet) operate(input string, args ...string) string {
	k.t.Helper()
	p := k.awaitPod("troupe-operator", isReady)
	c := p.inContainer(p.Spec.Containers[0], append(args, "-b", "troupe:9092")...)
	c.Stdin = strings.NewReader(input)
	return output(k.t, c)
}

func (k *kubelet) checkCount(topic string, want int, args ...string) {
	k.t.Helper()
	records := k.operate("", append([]string{"consume", topic, "--from=start", "--until-end"}, args...)...)
	if got := strings.Count(records, "record"); got != want {
		k.t.Errorf("%s has %d records, want %d", topic, got, want)
	}
}

func (k *kubelet) runBackup(job string) {
	k.t.Helper()
	k.kubectl("create", "job", job, "--from=cronjob/troupe-backup")
	k.kubectl("wait", "job/"+job, "--for=condition=Complete", "--timeout=3m")
}

func scramLogin(user, password string) kgo.Opt {
	return kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())
}

// slowConn delays the requests to a bucket, so that a restore can be killed halfway.
type slowConn struct {
	net.Conn
	isSlow *atomic.Bool
}

func (c slowConn) Write(b []byte) (int, error) {
	if c.isSlow.Load() {
		time.Sleep(100 * time.Millisecond)
	}
	return c.Conn.Write(b)
}

// TestChartRestoresCluster loses everything but the bucket, and installs with the old values.
func TestChartRestoresCluster(t *testing.T) {
	k := startForChart(t)
	defer k.close()
	bucket, isSlow := servers.StartS3(t), &atomic.Bool{}
	k.host.relay("10.0.0.1:9000", func() (net.Conn, error) {
		conn, err := net.Dial("tcp", bucket.Client.EndpointURL().Host)
		return slowConn{conn, isSlow}, err
	})
	k.createSecret("bucket", object{"AWS_ACCESS_KEY_ID": bucket.AccessKey, "AWS_SECRET_ACCESS_KEY": bucket.SecretKey})
	l := fillAndLose(k)

	k.upgrade(values("disaster"), quickly, "--set=restore.name=outage,restore.confirm=outage,restore.args={--parallel=1}")
	_, lost := k.awaitMatch("troupe-0", `take\.over\.from=([\w-]+)`)
	k.kubectl("create", "job", "early", "--from=cronjob/troupe-backup")
	k.awaitMatch("early", "the restore outage has not started")
	k.kubectl("delete", "job", "early")
	isSlow.Store(true)
	k.upgrade(`--set-string=config.remote\.storage\.take\.over\.from=` + lost)
	killed, _ := k.awaitMatch("troupe-restore", `(?m)^[2-9] of \d+ partitions`)
	k.setDown(killed.Metadata.Name)
	k.awaitPod(killed.Metadata.Name, isUnready)
	k.awaitStatus("the restore outage is running")
	isSlow.Store(false)
	k.setDown()
	k.awaitMatch("troupe-restore", `restored \d+ topics`)

	k.checkCount("archive", 500, "--user=admin")
	login := &l.options[len(l.options)-1]
	*login = scramLogin("admin", k.secret("troupe")["admin-password"])
	l.awaitNodes(3) // the nodes were still starting, and yet the topics must have all their replicas
	*login = scramLogin("shop", k.secret("troupe-user-shop")["password"])
	l.verify()
	*login = scramLogin("manual", "the old password")
	l.verify()
	k.awaitPod("troupe-connect", isReady)
	k.kubectl("wait", "job", "-l", "app.kubernetes.io/component=apply", "--for=condition=Complete", "--timeout=3m")
	k.runBackup("second")
	list := exec.Command(executable(t), "backup", "list", "s3://troupe/all")
	list.Env = bucket.Variables()
	listed := output(t, list)
	if !strings.Contains(listed, lost) || strings.Count(listed, "\n") != 3 {
		t.Errorf("want one backup of each cluster:\n%s", listed)
	}
}

// fillAndLose installs a cluster, backs it up, and deletes it with its volumes and passwords.
func fillAndLose(k *kubelet) *load {
	k.upgrade(values("disaster"), quickly, "--wait", "--wait-for-jobs")
	password := k.secret("troupe")["admin-password"]
	k.operate(strings.Repeat("record\n", 500), "produce", "archive", "--user=admin")
	l := startLoad(k, "troupe:9092", scramLogin("admin", password))
	l.stop()
	k.operate("the old password\n", "user", "add", "manual", "--user=admin")
	k.operate("", "acl", "allow", "manual", "read", "topic", "orders", "--user=admin")
	k.operate(password+"\n", "user", "add", "admin", "--user=admin") // so the backup has it too
	k.runBackup("first")
	k.uninstall()
	k.kubectl("delete", "secret,configmap", "-l", "app.kubernetes.io/instance=troupe")
	for node := range 3 {
		k.dropVolume(fmt.Sprint("troupe-", node))
	}
	return l
}

// uninstall returns when the nodes and the operator are gone.
func (k *kubelet) uninstall() {
	k.setDown("troupe-0", "troupe-1", "troupe-2")
	output(k.t, k.command("helm", "uninstall", "troupe"))
	wait.Equal(k.t, patience, "", func() string {
		return k.kubectl("get", "pods", "-o", "name", "-l", "app.kubernetes.io/component in (node, operator, restore)")
	})
	k.setDown()
}

// TestChartRestoresTopics restores from a claim into a running cluster, and leaves the value set.
func TestChartRestoresTopics(t *testing.T) {
	k := startForChart(t)
	defer k.close()
	k.create(core+"/persistentvolumeclaims", object{"metadata": object{"name": "backups"}, "spec": object{
		"accessModes": []string{"ReadWriteOnce"}, "resources": object{"requests": object{"storage": "1Gi"}}}})
	const (
		single  = "--set=replicas=1,backup.enabled=true,backup.existingClaim=backups"
		restore = "--set=restore.name=ticket,restore.topics={payments,orders=before}"
	)
	k.upgrade(single, quickly)
	for _, topic := range []string{"orders", "payments"} {
		k.operate("", "topic", "create", topic)
		k.operate(strings.Repeat("record\n", 100), "produce", topic)
	}
	k.runBackup("first")
	k.operate("record\n", "produce", "orders")
	k.operate("", "topic", "delete", "payments")
	node := k.awaitPod("troupe-0", isReady)

	k.upgrade(restore, "--set=restore.dryRun=true")
	k.awaitMatch("troupe-restore", `(?s)CLUSTER.*would restore 2 topics`)
	k.awaitStatus("has passed its dry run")
	k.upgrade("--set=restore.dryRun=false", "--wait")
	for topic, count := range map[string]int{"payments": 100, "before": 100, "orders": 101} {
		k.checkCount(topic, count)
	}
	if node.deleted.Err() != nil {
		t.Error("the restore has restarted the node")
	}
	refused(t, k.helm("--reuse-values", "--set=restore.topics={orders=other}"), "change restore.name")
	refused(t, k.helm("--reuse-values", "--set=restore.drill=true"), "as a new release")

	k.operate("", "topic", "delete", "payments")
	k.uninstall()
	k.upgrade(single, quickly, restore, "--set=restore.confirm=ticket")
	k.awaitMatch("troupe-restore", "has already run")
	if topics := k.operate("", "topic", "list"); strings.Contains(topics, "payments") {
		t.Errorf("a deleted topic was restored again:\n%s", topics)
	}
}

func TestChartRendersRestoreAndRecovery(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	for set, message := range map[string]string{
		"restore.name=a":             "needs backup.url",
		"restore.topics={orders}":    "set restore.name",
		"recovery.name=a,replicas=1": "no quorum to recover",
	} {
		refused(t, offlineHelm(t, "template", chart, "--set", set), message)
	}
	render := func(set string) string {
		return output(t, offlineHelm(t, "template", "troupe", chart, values("disaster"), "--set", set))
	}
	if gates := strings.Count(render("restore.name=a,restore.confirm=a"), "name: await-restore"); gates != 3 {
		t.Errorf("%d pods wait for the restore, want the workers, the backup and apply", gates)
	}
	single := render("restore.name=a,restore.confirm=a,restore.url=s3://other/a,restore.topics={a=b}," +
		"backup.enabled=false,apply.prune={*}")
	contains(t, single, "s3://other/a", "ServiceAccount\nmetadata:\n  name: troupe-backup", "--exclude=topic:b")
	if preview := render("recovery.name=a"); strings.Contains(preview, "troupe-apply") {
		t.Error("the preview of a recovery has a job that needs the quorum")
	}
	render("restore=null,recovery=null") // as with --reuse-values of an earlier release
}

func TestChartKeepsADrillFromTheRealCluster(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	template := func(set string, args ...string) *exec.Cmd {
		args = append([]string{"template", "troupe", chart, values("disaster"), "--set", set}, args...)
		return offlineHelm(t, args...)
	}
	const drill = "restore.name=a,restore.drill=true,"
	for set, message := range map[string]string{
		"restore.name=a":                                            "set restore.confirm=a",
		"restore.name=a,restore.confirm=earlier":                    "set restore.confirm=a",
		"restore.name=a,restore.topics={a}":                         "set restore.confirm=a",
		"restore.name=a,restore.confirm=a,apply.allowDataLoss=true": "could delete restored records",
		"restore.drill=true":                                        "set restore.name",
		drill + `config.remote\.storage\.take\.over\.from=x`:        "the real cluster's tier",
	} {
		refused(t, template(set), message)
	}
	output(t, template("restore.name=a,restore.topics={a}", "--is-upgrade"))
	output(t, template("restore.name=a,restore.dryRun=true"))

	objects := output(t, template(drill+"restore.confirm=a,apply.allowDataLoss=true"))
	contains(t, objects, "remote.storage.url=s3://troupe/all/drills/a\n", "  replicas: 0\n", "- s3://troupe/all\n",
		"ServiceAccount\nmetadata:\n  name: troupe-backup", "troupe/drill: a")
	for _, writer := range []string{"kind: CronJob", "troupe-apply"} {
		if strings.Contains(objects, writer) {
			t.Errorf("a drill has %q", writer)
		}
	}
	contains(t, output(t, template(drill+"tieredStorage.url=azblob://c/p/?storage_account=n")),
		"remote.storage.url=azblob://c/p/drills/a?storage_account=n\n")
}
