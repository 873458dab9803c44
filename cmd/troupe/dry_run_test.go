//go:build integration

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

// dryRunStep is a command line that runs as a dry run, and then for real.
type dryRunStep struct {
	// setup has command lines, separated by semicolons.
	setup, line string
	// varies has the fields of the JSON that only the real run can know, or that depend on the time.
	varies string
	// preview is the output of a dry run whose real run has none.
	preview   string
	isRefused bool
}

var dryRunSteps = []dryRunStep{
	{setup: "topic create orders -p 2", line: "produce orders/0 lines.txt", preview: "3 records would be written"},
	{line: "topic alter orders -p 3 -c retention.bytes=1GiB"},
	{line: "topic alter orders -p 1", isRefused: true},
	{line: "config set topic orders deletion.protection=true"},
	{line: "topic delete-records orders=end", isRefused: true},
	{line: "config unset topic orders deletion.protection"},
	{line: "topic delete-records orders/0=1"},
	{line: "group reset billing --topic orders --to start"},
	{line: "group reset billing --all-topics --to 2200-01-01", isRefused: true},
	{line: "group seek billing orders:0=+1"},
	{setup: "produce orders.dead-letters lines.txt -H dead-letter-group=billing -H dead-letter-topic=orders " +
		"-H dead-letter-partition=0 -H dead-letter-offset=1", line: "group redrive billing"},
	{setup: "topic delete orders", line: "topic undelete orders", varies: "purge_at"},
	{line: "topic undelete orders", isRefused: true},

	{line: "queue create jobs -c share.retry.backoff.ms=3600000"},
	{line: "queue pause jobs"},
	{line: "queue resume jobs"},
	{setup: "produce jobs lines.txt; consume jobs --queue jobs -n 1 --ack release", line: "queue retry jobs"},
	{line: "queue cancel jobs jobs/0@1"},
	{line: "queue purge jobs"},
	{line: "queue redrive jobs --reason purged"},
	{line: "queue reset jobs --topic jobs --to 2"},
	{line: "queue delete jobs", varies: "oldest_seconds"},
	{line: "queue create jobs", isRefused: true},

	{setup: "topic create shop-topology -c cleanup.policy=compact; topic create shop-sums-changelog; " +
		"produce shop-topology manifest.txt -k =", line: "streams reset shop"},
	{setup: "schema register copied-value order.avsc --registry $OTHER",
		line: "schema copy --from $OTHER", varies: "done"},
	{line: "schema register-tree parcel.proto", varies: "id version status"},
	{line: "apply -f topic.yaml", varies: "done"},
	{line: "acl allow anna read topic orders"},
	{line: "acl deny anna write topic jobs"},
	{setup: "backup create backups; backup create backups --full", line: "restore backups --topic orders=again --skip rules",
		varies: "copied_bytes"},
	{line: "restore backups --topic jobs", isRefused: true},
	{line: "backup prune backups --keep 1"},
}

var dryRunFiles = map[string]string{
	"lines.txt":    "a\nb\nc\n",
	"order.avsc":   `{"type":"string"}`,
	"parcel.proto": `syntax = "proto3"; message Parcel { int32 number = 1; }`,
	"topic.yaml":   "topics:\n  - name: declared\n",
	"manifest.txt": `changelog sums={"application":"shop","type":"changelog","name":"sums",` +
		`"topic":"shop-sums-changelog"}`,
}

// dryRunsElsewhere need mirrors, several nodes, Java or Kubernetes. These files test them.
var dryRunsElsewhere = map[string]string{
	"mirror create":      "tests/mirror/copy_test.go",
	"mirror promote":     "tests/mirror/copy_test.go",
	"mirror failover":    "tests/mirror/copy_test.go",
	"mirror failback":    "tests/mirror/failback_test.go",
	"cluster balance":    "tests/balance/command_test.go",
	"connect takeover":   "tests/connect/takeover_test.go",
	"kubernetes restore": "tests/packages/chart_restore_test.go",
}

func TestEveryDryRunIsTested(t *testing.T) {
	for name, c := range leafCommands() {
		isStep := func(s dryRunStep) bool { return !s.isRefused && strings.HasPrefix(s.line, name+" ") }
		other, _ := os.ReadFile(filepath.Join("../..", dryRunsElsewhere[name]))
		isTested := slices.ContainsFunc(dryRunSteps, isStep) || regexp.MustCompile(`dry-run|dryRun`).Match(other)
		if c.Flag("dry-run") != nil && !isTested {
			t.Errorf("%s needs a step in dryRunSteps", name)
		}
	}
}

func TestADryRunChangesNothingAndSaysTheSame(t *testing.T) {
	c := embed.Start(t, embed.Registry(), embed.Set("super.users", "User:ANONYMOUS"),
		embed.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		embed.Set("deleted.topic.retention.ms", "3600000"))
	t.Chdir(t.TempDir())
	t.Setenv(bootstrapVariable, c.Addrs()[0])
	t.Setenv("TROUPE_REGISTRY", c.RegistryURL())
	t.Setenv("OTHER", embed.Start(t, embed.Registry()).RegistryURL())
	for name, content := range dryRunFiles {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	state := ""
	for _, s := range dryRunSteps {
		if s.setup != "" {
			s.setUp(t)
			state = settledState(t)
		}
		state = s.check(t, state)
	}
}

func (s dryRunStep) setUp(t *testing.T) {
	for line := range strings.SplitSeq(s.setup, ";") {
		if code, out := runLine(line); code != exitOK {
			t.Fatalf("%s: exit code %d\n%s", line, code, out)
		}
	}
}

// check takes the state before the step, and returns the state after it.
func (s dryRunStep) check(t *testing.T, before string) string {
	line := s.line + " --json"
	if s.preview != "" {
		line = s.line
	}
	dryCode, dry := runLine(line + " --dry-run")
	if after := visibleState(); after != before {
		t.Fatalf("%s: the dry run has changed\n%s\ninto\n%s", s.line, before, after)
	}
	code, out := runLine(line)
	if code != dryCode || s.isRefused != (code != exitOK) {
		t.Fatalf("%s: exit code %d after %d of the dry run\n%s\n%s", s.line, code, dryCode, dry, out)
	}
	varies := "dry_run " + s.varies
	isSame := withoutFields(dry, varies) == withoutFields(out, varies)
	if s.preview != "" {
		isSame = strings.Contains(dry, s.preview)
	}
	if !isSame {
		t.Errorf("%s: the dry run says\n%s\nand the real run\n%s", s.line, dry, out)
	}
	// This shows that the state has what the command changes.
	after := settledState(t)
	if isChanged := after != before; isChanged == s.isRefused {
		t.Errorf("%s: that the real run has changed something is %v", s.line, isChanged)
	}
	return after
}

// runLine returns the exit code and the output, after a failure with its message.
func runLine(line string) (int, string) {
	code, out, problems := command(strings.Fields(os.ExpandEnv(line))...)
	if code != exitOK {
		out += problems
	}
	return code, out
}

func withoutFields(text, names string) string {
	field := regexp.MustCompile(`,?\s*"(` + strings.Join(strings.Fields(names), "|") + `)": .*[^,\n]`)
	return strings.ReplaceAll(field.ReplaceAllString(text, ""), "{,", "{")
}

// settledState waits until no dead letter is on its way.
func settledState(t *testing.T) (state string) {
	wait.Until(t, time.Minute, "the cluster is at rest", func() bool {
		earlier := state
		state = visibleState()
		return state == earlier
	})
	return state
}

// visibleState returns all that a step can change.
func visibleState() string {
	lines := []string{"export", "topic list --deleted", "queue list", "schema list", "backup list backups"}
	for kind, field := range map[string]string{"topic": "name", "group": "group"} {
		var rows []map[string]any
		_, listed := runLine(kind + " list --json")
		_ = json.Unmarshal([]byte(listed), &rows) // without them, a real run seems to change nothing
		for _, row := range rows {
			lines = append(lines, kind+" describe "+row[field].(string))
		}
	}
	slices.Sort(lines)
	var state strings.Builder
	for _, line := range lines {
		if line != "export" {
			line += " --json"
		}
		_, out := runLine(line)
		state.WriteString(withoutFields(out, "lag_seconds oldest_seconds purge_at"))
	}
	return state.String()
}
