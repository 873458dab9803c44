//go:build integration

package compare

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// patience bounds each command and each wait for a state.
const patience = 2 * time.Minute

// run is one pass through a script.
type run struct {
	t *testing.T
	// build runs the steps, and next replaces it at the upgrade.
	build, next build
	// isReference is set for the run of the older build alone, whose steps must work as marked.
	isReference bool

	dir           string
	node, standby *broker.Broker
	database      *pgx.Conn
	// stopBackground ends the command of the step start.
	stopBackground func() outcome
	// variables replaces names by values, and names does the reverse.
	variables, names *strings.Replacer
	varying          []string

	// results has the exit code and the output of each step, by its line.
	results    map[string]any
	isComplete bool
}

// outcome is the result of a step.
type outcome struct {
	exit           int
	text, problems string
	// parse makes the text comparable. It is nil if the text is only for people.
	parse func(string) (any, error)
}

func (r *run) prepare(files []txtar.File, postgres *servers.Postgres, database string) {
	ports, err := freeport.Find(2)
	must(r.t, err)
	r.dir = r.t.TempDir()
	r.database = postgres.CreateDatabase(r.t, database)
	quick := []string{"--set=group.initial.rebalance.delay.ms=0", "--set=offsets.topic.num.partitions=1",
		"--set=transaction.state.log.num.partitions=1"}
	r.node = broker.New(r.t, r.t.TempDir(), slices.Concat(quick,
		[]string{"--registry", ports[0], "--set=authorizer.class.name=acl", "--set=super.users=User:ANONYMOUS"})...)
	r.standby = broker.New(r.t, r.t.TempDir(), quick...)
	r.variables = strings.NewReplacer("$KAFKA", r.node.Addr, "$STANDBY", r.standby.Addr, "$WORKER", ports[1],
		"$REGISTRY", "http://"+ports[0], "$PGPORT", postgres.Port, "$DATABASE", database, "$WORK", r.dir)
	r.names = strings.NewReplacer(database, "$DATABASE", r.dir, "$WORK")
	for _, f := range files {
		must(r.t, os.WriteFile(filepath.Join(r.dir, f.Name), []byte(r.variables.Replace(string(f.Data))), 0o600))
	}
	r.startNode(r.node)
}

func (r *run) startNode(node *broker.Broker) {
	node.Program = r.build.program
	node.Start()
}

func (r *run) upgrade() {
	r.build = r.next
	for _, node := range []*broker.Broker{r.node, r.standby} {
		if node.Runs() {
			node.Signal(syscall.SIGTERM)
			node.Wait()
			r.startNode(node)
		}
	}
}

var wordPattern = regexp.MustCompile(`'([^']*)'|(\S+)`)

func (r *run) play(script string) {
	r.results = map[string]any{}
	for _, line := range splitLines(script) {
		var words []string
		for _, match := range wordPattern.FindAllStringSubmatch(line, -1) {
			words = append(words, r.variables.Replace(match[1]+match[2]))
		}
		if len(words) == 0 || words[0] == "#" {
			continue
		}
		r.record(line, words)
	}
	r.isComplete = true
}

// record runs a step, and adds its result.
func (r *run) record(line string, words []string) {
	mustFail, mayFail := words[0] == "!", words[0] == "?"
	if mustFail || mayFail {
		words = words[1:]
	}
	began := time.Now()
	o := r.step(words[0], words[1:])
	isEmpty := o.parse != nil && slices.Contains([]string{"", "[]", "{}", "null"}, strings.TrimSpace(o.text))
	isAsMarked := mayFail || (mustFail && o.exit != 0) || (!mustFail && o.exit == 0 && !isEmpty)
	if *showsAll || !isAsMarked {
		r.t.Logf("%s: exit code %d after %v\n%.3000s%s", line, o.exit, time.Since(began), o.text, o.problems)
	}
	if r.isReference && !isAsMarked {
		r.t.Errorf("%s: the older build does not do what the script is meant to compare", line)
	}
	result := map[string]any{"exit": o.exit}
	if o.parse != nil && (o.exit == 0 || o.text != "") {
		value, err := o.parse(maskText(r.names.Replace(o.text)))
		if err != nil {
			r.t.Errorf("%s: %v\n%.1000s", line, err, o.text)
		}
		maskFields(value, r.varying)
		result["output"] = value
	}
	key := line
	for n := 2; r.results[key] != nil; n++ {
		key = fmt.Sprintf("%s (%d)", line, n)
	}
	r.results[key] = result
}

func (r *run) await(pattern string, words ...string) (o outcome) {
	wanted := regexp.MustCompile(pattern)
	wait.For(r.t, patience, strings.Join(words, " "), func() error {
		o = r.step(words[0], words[1:])
		if o.exit != 0 || !wanted.MatchString(o.text) {
			return fmt.Errorf("want %s, got the exit code %d and\n%s%s", pattern, o.exit, o.text, o.problems)
		}
		return nil
	})
	return o
}
