package main

import (
	"bytes"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// command runs one command line in this process.
func command(args ...string) (code int, out, problems string) {
	var o, e bytes.Buffer
	code = run(args, strings.NewReader(""), &o, &e)
	return code, o.String(), e.String()
}

func TestReferencePageIsUpToDate(t *testing.T) {
	var page bytes.Buffer
	writeReference(&page)
	kept, err := os.ReadFile("../../docs/reference/configuration.md")
	if err != nil || !bytes.Equal(kept, page.Bytes()) {
		t.Errorf("docs/reference/configuration.md is not what the table says (%v): run go run ./cmd/troupe config reference > docs/reference/configuration.md", err)
	}
}

func TestMetricsPageIsUpToDate(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the metrics of the process are Linux's")
	}
	var page bytes.Buffer
	writeMetrics(&page)
	kept, err := os.ReadFile("../../docs/reference/metrics.md")
	if err != nil || !bytes.Equal(kept, page.Bytes()) {
		t.Errorf("docs/reference/metrics.md is not what a broker shows (%v): run go run ./cmd/troupe config metrics > docs/reference/metrics.md", err)
	}
}

func TestExitCodes(t *testing.T) {
	for _, c := range []struct {
		code int
		says string
		args []string
	}{
		{exitOK, "troupe ", []string{"version"}},
		{exitUsage, "unknown command", []string{"sever"}},
		{exitUsage, `unknown command "lst"`, []string{"topic", "lst", "-b", "127.0.0.1:1"}},
		{exitUsage, "unknown flag", []string{"server", "--dta", "x"}},
		{exitUsage, "requires at least 1 arg", []string{"topic", "create"}},
		{exitUsage, "Usage: troupe cluster up COUNT", []string{"cluster", "up"}},
		{exitUsage, "name a file with --config", []string{"server", "server.properties"}},
		{exitUsage, "a subcommand is missing", []string{"topic"}},
		{exitUsage, "write name=value", []string{"topic", "create", "x", "--config", "y"}},
		{exitUsage, "write none, gzip, snappy, lz4 or zstd", []string{"produce", "x", "-z", "rar"}},
		{exitUsage, "there is no %q", []string{"consume", "x", "--format", "%q"}},
		{exitUsage, "two different formats", []string{"consume", "x", "--json", "-f", "value"}},
		{exitUsage, "or how long ago", []string{"consume", "x", "--from", "yesterday"}},
		{exitUsage, "a is no node", []string{"cluster", "what-if", "--node", "a", "-b", "127.0.0.1:1"}},
		{exitUsage, "a subcommand is missing", []string{"group"}},
		{exitUsage, "requires at least 1 arg", []string{"group", "describe"}},
		{exitUsage, "say where to", []string{"group", "reset", "g", "--topic", "t"}},
		{exitUsage, "say which topic", []string{"group", "reset", "g", "--to", "start"}},
		{exitUsage, "+N, -N, a time", []string{"group", "reset", "g", "--topic", "t", "--to", "-later"}},
		{exitUsage, "the group assigns partitions", []string{"consume", "x", "--group", "g", "--partition", "1"}},
		{exitUsage, "end with --until-end or --count", []string{"consume", "x", "--group", "g", "--to", "5"}},
		{exitUsage, "troupe group reset", []string{"consume", "x", "--group", "g", "--from", "-5"}},
		{exitFailed, "no broker answers at 127.0.0.1:1: start one with 'troupe server'", []string{"topic", "list", "--bootstrap", "127.0.0.1:1"}},
		{exitUsage, "--key k.pem needs the certificate", []string{"topic", "list", "--key", "k.pem"}},
		{exitUsage, "--cert: open none.pem", []string{"topic", "list", "--cert", "none.pem"}},
		{exitUsage, "the password of --user, which is not given", []string{"topic", "list", "--password-file", "p"}},
		{exitUsage, "for --user, which is not given", []string{"topic", "list", "--mechanism", "PLAIN"}},
		{exitUsage, "name a file with --password-file, or set $TROUPE_PASSWORD", []string{"topic", "list", "--user", "anna"}},
		{exitUsage, "--command-config: stat none.conf", []string{"topic", "list", "--command-config", "none.conf"}},
		{exitUsage, "are two files: leave out one", []string{"topic", "list", "--command-config", "main.go", "--bootstrap", "a.properties"}},
		{exitFailed, "is no data directory of Troupe", []string{"log", "verify", "--data", "/nowhere/at/all"}},
		{exitFailed, "there is no setting num.partition: is num.partitions meant?", []string{"server", "--set", "num.partition=1"}},
	} {
		code, out, problems := command(c.args...)
		if code != c.code || !strings.Contains(out+problems, c.says) {
			t.Errorf("troupe %s: exit code %d, want %d with %q in\n%s%s", strings.Join(c.args, " "), code, c.code, c.says, out, problems)
		}
	}
}

func TestVersionFlag(t *testing.T) {
	_, want, _ := command("version")
	if code, got, problems := command("--version"); code != exitOK || got != want {
		t.Errorf("exit code %d with %q and %q, want %q", code, got, problems, want)
	}
}

func TestHelpGroupsCommandsByTask(t *testing.T) {
	_, help, _ := command("--help")
	if _, list, _ := strings.Cut(help, "19092\n\n"); !strings.HasPrefix(list, "First steps:\n  server ") {
		t.Errorf("the first steps do not follow the examples:\n%s", help)
	}
	if strings.Contains(help, "Additional Commands") || strings.Contains(help, "kubernetes") {
		t.Errorf("the help lists a command without a section, or that of the chart:\n%s", help)
	}
}

// A setting that stops the start must not be listed as harmless.
func TestReferenceShowsRefusedSettings(t *testing.T) {
	_, page, _ := command("config", "reference")
	accepted, refused, _ := strings.Cut(page, "\n## Refused settings\n")
	for _, name := range []string{"create.topic.policy.class.name", "alter.config.policy.class.name"} {
		if strings.Contains(accepted, name) || !strings.Contains(refused, name) {
			t.Errorf("%s is not shown as refused", name)
		}
	}
}

// Every command that does something shows how it is used.
func TestEveryCommandHasAnExample(t *testing.T) {
	each(newRoot(), func(c *cobra.Command) {
		if c.Short == "" || c.Example == "" {
			t.Errorf("%s has no example or no description", c.CommandPath())
		}
	})
}

func each(c *cobra.Command, do func(*cobra.Command)) {
	do(c)
	for _, sub := range c.Commands() {
		each(sub, do)
	}
}

func FuzzCompile(f *testing.F) {
	f.Add(`%p/%o %t %k: %v\n`)
	f.Add(`%`)
	f.Fuzz(func(_ *testing.T, template string) { _, _, _ = parseFormat(template, nil) })
}
