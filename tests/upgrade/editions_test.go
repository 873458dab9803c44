//go:build integration

package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// The unfinished jobs of [cluster.fillEditions] in each edition, by group.
var (
	jobsOf04 = map[string]string{"workers": "none:ready iso:ready long:ready ttl:ready",
		"audit": "none:ready iso:ready long:ready ttl:ready"}
	jobsOf05 = map[string]string{"workers": "none:delayed iso:delayed long:delayed",
		"audit": "none:delayed iso:delayed long:delayed ttl:ready"}
)

func startRelease(t *testing.T, release string) *cluster {
	c := newCluster(t, false, release)
	c.commands = release
	c.StartAll()
	return c
}

// moveTo replaces the only node and the commands.
func (c *cluster) moveTo(release, hold string) {
	c.t.Helper()
	c.commands = release
	c.replace(1, release, hold)
}

// fillEditions creates two queues, with jobs that releases 0.4.0 and 0.5.0 read differently.
func (c *cluster) fillEditions() {
	c.succeeds(1, "topic create jobs --partitions 1")
	c.succeeds(1, "config set group workers share.delay.max.ms=1 share.record.ttl.ms=86400000")
	c.succeeds(1, "config set group audit share.priority.enable=true")
	for group := range jobsOf04 {
		c.succeeds(1, "queue reset "+group+" --topic jobs --to start")
	}
	producer := c.client("", kgo.DefaultProduceTopic("jobs"))
	for _, job := range [][3]string{
		{"none", "delay", "None"}, {"iso", "delay", "PT1H"}, {"long", "delay", "3600000"}, {"ttl", "ttl", "1ms"},
	} {
		r := kgo.StringRecord(job[0])
		r.Headers = []kgo.RecordHeader{{Key: "troupe-" + job[1] + "-ms", Value: []byte(job[2])}}
		must(c.t, producer.ProduceSync(c.t.Context(), r).FirstErr())
	}
}

func (c *cluster) awaitWaitingJobs(byGroup map[string]string) {
	c.t.Helper()
	for group, want := range byGroup {
		wait.For(c.t, patience, "the jobs of "+group, func() error {
			var jobs []struct{ Value, State string }
			out := c.troupe(1, "queue peek --json "+group)
			err := json.Unmarshal([]byte(out), &jobs)
			var got []string
			for _, job := range jobs {
				got = append(got, job.Value+":"+job.State)
			}
			if err != nil || strings.Join(got, " ") != want {
				return fmt.Errorf("want %s, got %s", want, out)
			}
			return nil
		})
	}
}

func (c *cluster) awaitEdition(edition, delayMax string) {
	c.t.Helper()
	c.awaitOutput("queue describe audit --json",
		`(?s)"share.delay.max.ms": ?"`+delayMax+`".*"share.edition": ?"`+edition+`"`)
}

func TestQueuesKeepEdition04(t *testing.T) {
	c := startRelease(t, fourth)
	c.fillEditions()
	c.awaitWaitingJobs(jobsOf04)
	c.moveTo(current, "4")
	c.awaitWaitingJobs(jobsOf04)
	c.awaitEdition("0.4", "0")
	c.moveTo(fourth, "4")
	c.awaitWaitingJobs(jobsOf04)
	c.moveTo(current, "")
	c.awaitOutput("queue describe audit", `share.retention.letters.enable +false`)
	c.awaitOutput("export", `share.edition: "?0.4`)

	file := filepath.Join(t.TempDir(), "groups.yaml")
	must(t, os.WriteFile(file, []byte("groups: [{name: audit, config: {share.priority.enable: true}}]"), 0o600))
	c.succeeds(1, "apply -f "+file)
	c.awaitEdition("0.4", "0")
	c.awaitWaitingJobs(jobsOf04)
	for group := range jobsOf04 {
		c.succeeds(1, "config set group "+group+" share.edition=0.5")
	}
	c.awaitWaitingJobs(jobsOf05)
}

func TestQueuesKeepEdition05(t *testing.T) {
	c := startRelease(t, fourth)
	c.fillEditions()
	for _, step := range [][2]string{{fifth, ""}, {current, "5"}, {fifth, "5"}, {current, ""}} {
		c.moveTo(step[0], step[1])
		c.awaitWaitingJobs(jobsOf05)
	}
	c.awaitEdition("0.5", "-1")
}

func TestMirroredQueuesKeepTheirEdition(t *testing.T) {
	for release, edition := range map[string]string{fourth: "0.4", fifth: "0.5"} {
		t.Run(edition, func(t *testing.T) {
			source, standby := startRelease(t, release), startRelease(t, current)
			source.fillEditions()
			standby.succeeds(1, "mirror create old --from "+source.Node(1).Addr)
			standby.awaitOutput("queue describe audit --json",
				`(?s)"share.edition": ?"`+edition+`".*"share.priority.enable": ?"true"`)
		})
	}
}

// The rows that a sink makes of the records of [newStockSink].
const rowsOf04, rowsOf05 = "(7,1,1.00) (9,1,20.00)", "(7,99,1.00) (8,2,1.00) (9,1,20.00)"

// newStockSink returns a function that sends four records through a JDBC sink, and checks the rows.
func newStockSink(c *cluster) func(want string, settings ...string) {
	t := c.t
	server := servers.StartPostgres(t)
	db, file := server.Connect(t, "postgres"), filepath.Join(t.TempDir(), "sink.properties")
	const record = `{"schema":{"type":"struct","fields":[{"field":"id","type":"string"},` +
		`{"field":"units","type":"double"},{"field":"price","type":"double"}]},` +
		`"payload":{"id":%q,"units":%v,"price":%v}}`
	c.succeeds(1, "topic create stock --partitions 1")
	return func(want string, settings ...string) {
		t.Helper()
		_, err := db.Exec(t.Context(),
			"CREATE TABLE IF NOT EXISTS stock (id int PRIMARY KEY, units int, price numeric(8, 2)); TRUNCATE stock")
		must(t, err)
		settings = append(settings, "name=sink", "connector.class=io.confluent.connect.jdbc.JdbcSinkConnector",
			"connection.url="+server.URL("postgres"), "topics=stock", "insert.mode=upsert", "pk.mode=record_value",
			"pk.fields=id", "errors.tolerance=all", "value.converter=org.apache.kafka.connect.json.JsonConverter")
		must(t, os.WriteFile(file, []byte(strings.Join(settings, "\n")), 0o600))
		c.produce("stock", fmt.Sprintf(record, "7", 1, 1), fmt.Sprintf(record, "007", 99, 1),
			fmt.Sprintf(record, "8", 2.5, 1), fmt.Sprintf(record, "9", 1, 19.999))
		c.succeeds(1, "connect run --until-idle 2s "+file)
		var got string
		must(t, db.QueryRow(t.Context(), "SELECT string_agg(s::text, ' ' ORDER BY id) FROM stock s").Scan(&got))
		if got != want {
			t.Fatalf("the rows are %s, want %s", got, want)
		}
	}
}

func TestSinksKeepEdition04(t *testing.T) {
	c := startRelease(t, fourth)
	writes := newStockSink(c)
	writes(rowsOf04)
	for _, step := range [][2]string{{current, "4"}, {fourth, "4"}, {current, ""}} {
		c.moveTo(step[0], step[1])
		writes(rowsOf04)
	}
	writes(rowsOf05, "trust.values=true")
	writes(rowsOf05, "troupe.edition=0.5")
	writes(rowsOf04)
}

func TestSinksKeepEdition05(t *testing.T) {
	c := startRelease(t, fifth)
	writes := newStockSink(c)
	writes(rowsOf05)
	for _, step := range [][2]string{{current, "5"}, {fifth, "5"}, {current, ""}} {
		c.moveTo(step[0], step[1])
		writes(rowsOf05)
	}
	writes(rowsOf04, "trust.values=false")
	writes(rowsOf04, "troupe.edition=0.4")
}

func TestRestoredQueuesKeepTheirEdition(t *testing.T) {
	for release, jobs := range map[string]map[string]string{fourth: jobsOf04, fifth: jobsOf05} {
		t.Run(release, func(t *testing.T) {
			source, restored, store := startRelease(t, release), startRelease(t, current), t.TempDir()
			source.fillEditions()
			source.awaitWaitingJobs(jobs)
			source.succeeds(1, "backup create "+store)
			if release == fourth {
				for group := range jobs {
					restored.awaitOutput("restore --dry-run "+store, "queue "+group+" .*share.edition=0.4")
					restored.succeeds(1, "config set group "+group+" share.edition=0.4")
				}
			}
			restored.succeeds(1, "restore "+store)
			restored.awaitWaitingJobs(jobs)
		})
	}
}

// An unused queue has no state that shows its level, so the backup itself must name it.
func TestANewBackupGetsNoOldEdition(t *testing.T) {
	source, restored, store := startRelease(t, current), startRelease(t, current), t.TempDir()
	source.succeeds(1, "topic create jobs")
	source.succeeds(1, "config set group unused share.priority.enable=true")
	source.succeeds(1, "backup create "+store)
	out := restored.troupe(1, "restore "+store)
	if strings.Contains(out, "share.edition") || strings.HasSuffix(out, "failed") {
		t.Errorf("want a restore without an edition:\n%s", out)
	}
}
