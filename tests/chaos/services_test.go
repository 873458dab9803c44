//go:build integration && unix

package chaos

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
)

var runs = flag.Int("runs", 1, "test each faulty and each corrected service this many times")

// service is a program with a known bug, and its correction.
type service struct {
	name string
	// args returns the arguments of the command for "faulty" or "fixed".
	args func(t *testing.T, mode string) []string
	// fault finds the bug, wrong selects the results that it causes, and fix is part of the advice.
	fault string
	wrong func(verdict) wrong
	fix   string
	// faults has the value of --fault for each of the correction's commands, which run side by side.
	// Without it, one command has all faults.
	faults []string
}

func lost(v verdict) wrong    { return v.Lost }
func doubled(v verdict) wrong { return v.Doubled }
func changed(v verdict) wrong { return v.Changed }

// allFaults are the command's default faults. TestStreamsPasses keeps the list whole.
var allFaults = []string{"kill-after-commit", "kill-before-commit", "stop", "pause",
	"lost-ack", "rejected-write", "node-down"}

var services = []service{
	{name: "auto-commit", fault: "kill-after-commit", wrong: lost, fix: "enable.auto.offset.store",
		args: func(t *testing.T, mode string) []string { return withSQLite(t, "ledger.py", mode) }},
	{name: "thread-pool", fault: "kill-after-commit", wrong: lost, fix: "enable.auto.commit=false",
		args: func(t *testing.T, mode string) []string {
			return slices.Concat([]string{"--at-least-once"}, inFile, java(t, "Pool"), []string{mode})
		}},
	{name: "counter", fault: "kill-before-commit", wrong: changed, fix: "skip known ones",
		args: func(t *testing.T, mode string) []string { return withSQLite(t, "counter.py", mode) }},
	// An idempotent producer does not help against a redelivery.
	{name: "kafkajs", fault: "lost-ack", wrong: doubled, fix: "idempotent: true", faults: []string{"lost-ack"},
		args: func(t *testing.T, mode string) []string {
			return slices.Concat([]string{"--output", "receipts", "--"}, node(t), []string{mode})
		}},
	{name: "send-error", fault: "rejected-write", wrong: lost, fix: "on_delivery", args: receipts,
		faults: []string{strings.Join(allFaults[:4], ","), strings.Join(allFaults[4:], ",")}},
	{name: "zombie", fault: "pause", wrong: changed, fix: "only if it is newer", args: prices},
}

// inFile are the flags for a service that appends to results.txt.
var inFile = []string{"--reset", ": > results.txt", "--results", "cat results.txt", "--"}

func withSQLite(t *testing.T, program, mode string) []string {
	python := servers.ConfluentPython(t)
	const dump = ` -c 'import sqlite3; [print(*r, sep="|") for r in sqlite3.connect("service.db").execute("select * from results")]'`
	return []string{"--reset", "rm -f service.db*", "--results", python + " -S" + dump, "--", python,
		testdata(t, program), mode}
}

func receipts(t *testing.T, mode string) []string {
	return []string{"--output", "receipts", "--at-least-once", "--", servers.ConfluentPython(t),
		testdata(t, "receipts.py"), mode}
}

func build(t *testing.T, program string, args ...string) {
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", program, err, out)
	}
}

// java compiles a class, and returns its command.
func java(t *testing.T, class string) []string {
	jars, err := os.ReadFile(filepath.Join(broker.KafkaTools(t), "..", "classpath"))
	must(t, err)
	path := slices.DeleteFunc(strings.Split(strings.TrimSpace(string(jars)), ":"), func(jar string) bool {
		return strings.Contains(jar, "log4j")
	})
	classes := t.TempDir()
	classpath := strings.Join(append(path, classes), ":")
	build(t, "javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", classpath, "-d", classes,
		testdata(t, class+".java"))
	return []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djava.io.tmpdir=" + classes,
		"-cp", classpath, class}
}

// node returns the command of receipts.js, with the KafkaJS of the manual.
func node(t *testing.T) []string {
	cache, err := os.UserCacheDir()
	must(t, err)
	modules := filepath.Join(cache, "troupe-suites/docs/node_modules")
	_, err = os.Stat(filepath.Join(modules, "kafkajs"))
	broker.Need(t, err != nil, "run .ci/docs-tools, which installs KafkaJS")
	return []string{"env", "NODE_PATH=" + modules, "node", testdata(t, "receipts.js")}
}

func prices(t *testing.T, mode string) []string {
	program := filepath.Join(t.TempDir(), "prices")
	build(t, "go", "build", "-o", program, "./testdata/prices")
	db := servers.StartPostgres(t)
	url := "postgres://postgres@127.0.0.1:" + db.Port + "/postgres"
	psql := db.Command(t.Context(), "psql").Path + " " + url + " -Atc "
	return []string{"--results", psql + "'select account, payment from latest'",
		"--reset", psql + "'drop table if exists latest; create table latest (account text unique, payment text, at int)'",
		"--", program, mode, url}
}

// TestBugsAreFound is C1. A kill can miss the moment, so one of up to ten runs may find nothing.
func TestBugsAreFound(t *testing.T) {
	for _, s := range services {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			args, found := s.args(t, "faulty"), 0
			for range *runs {
				r := chaos(t, withPayments(t, 1000), append([]string{"--fault", s.fault}, args...)...)
				if r.code == 0 {
					continue
				}
				if r.code != 3 || s.wrong(r.Faults[0]).Count == 0 || !strings.Contains(r.Faults[0].Fix, s.fix) {
					t.Fatal(r)
				}
				found++
			}
			t.Logf("found in %d of %d runs", found, *runs)
			if missesMax := (*runs + 9) / 10; found == 0 || *runs-found > missesMax {
				t.Fail()
			}
		})
	}
}

// expectNoFinding fails unless every fault passes, or cannot apply to the service.
func expectNoFinding(t *testing.T, r report) {
	t.Helper()
	t.Log(r.verdicts())
	if r.code != 0 || r.Verdict != "ok" {
		t.Error(r)
	}
}

// TestCorrectionsPass is C2.
func TestCorrectionsPass(t *testing.T) {
	for _, s := range services {
		commands := max(len(s.faults), 1)
		for run := range *runs * commands {
			t.Run(fmt.Sprint(s.name, "-", run+1), func(t *testing.T) {
				t.Parallel()
				args, hasFinder := s.args(t, "fixed"), true
				if s.faults != nil {
					faults := s.faults[run%commands]
					args = append([]string{"--fault", faults}, args...)
					hasFinder = strings.Contains(faults, s.fault)
				}
				r := chaos(t, withPayments(t, 1000), args...)
				expectNoFinding(t, r)
				if hasFinder && !strings.Contains(r.verdicts(), s.fault+": ok") && s.fault != "pause" {
					t.Errorf("the fault that finds the bug was not reached: %v", r)
				}
			})
		}
	}
}

// TestStreamsPasses is C2 for exactly-once.
func TestStreamsPasses(t *testing.T) {
	t.Parallel()
	r := chaos(t, withPayments(t, 1000), slices.Concat(
		[]string{"--output", "totals", "--last-per-key", "--reset", "rm -rf state", "--"}, java(t, "Totals"))...)
	expectNoFinding(t, r)
	if r.Results != 40 || len(r.Faults) != len(allFaults) {
		t.Error(r)
	}
}

// TestKindsOfMembers is C7. A member that stayed until its session ends would be stuck here.
// The service has no database: frozen with the lock of SQLite, it would stop the other instance.
func TestKindsOfMembers(t *testing.T) {
	for name, settings := range map[string][]string{
		"classic":        nil,
		"static":         {"group.instance.id=ledger-{instance}"},
		"kip-848":        {"group.protocol=consumer"},
		"static-kip-848": {"group.protocol=consumer", "group.instance.id=ledger-{instance}"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			member := notes(t, append(settings, "auto-commit")...)
			r := chaos(t, withPayments(t, 300), brief(member, "--at-least-once",
				"--fault", "kill-before-commit,stop,pause", "--timeout", "30s")...)
			if r.verdicts() != "kill-before-commit: ok, stop: ok, pause: ok" {
				t.Error(r)
			}
		})
	}
}
