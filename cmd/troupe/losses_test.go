package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// readOnly are the commands that change nothing in a cluster, a store, a database or a file.
const readOnly = `acl list, acl test, backup list, backup verify, budget list,
	cluster status, cluster what-if, completion,
	config check, config commands, config describe, config metrics, config reference, connect list,
	connect offsets show, connect plugins, connect status, connect validate, doctor, explain group, explain topic,
	explain transaction, export, group describe, group list, kubernetes await-restore, log dump, log segments,
	log verify, metadata dump, mirror list, mirror status, mirror verify, node list, partition list, queue describe,
	queue list, queue peek, quota list, ready, salvage list, schema check, schema diff, schema get, schema list,
	table diff, table status, topic describe, topic list, txn describe, txn hanging, txn list, usage,
	user blocks, user list, version`

// leafCommands returns the commands that run, by their paths without "troupe".
func leafCommands() map[string]*cobra.Command {
	all := map[string]*cobra.Command{}
	each(newRoot(), func(c *cobra.Command) {
		if !c.HasSubCommands() {
			all[strings.TrimPrefix(c.CommandPath(), "troupe ")] = c
		}
	})
	return all
}

func TestEveryCommandIsReadOnlyOrHasItsLosses(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/losses.md")
	if err != nil {
		t.Fatal(err)
	}
	unlisted := leafCommands()
	check := func(name string, hasDryRun bool) {
		switch c := unlisted[name]; {
		case c == nil:
			t.Errorf("%q is no command, or is listed twice", name)
		case hasDryRun != (c.Flag("dry-run") != nil):
			t.Errorf("%s: its flags and its listing disagree on --dry-run", name)
		}
		delete(unlisted, name)
	}
	for _, name := range regexp.MustCompile(`,\s+`).Split(readOnly, -1) {
		check(name, false)
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `(.+?)` \\|.+\\|.+\\| (yes )?\\|$").FindAllSubmatch(page, -1) {
		for name := range strings.SplitSeq(string(row[1]), "`, `") {
			check(name, len(row[2]) > 0)
		}
	}
	for name := range unlisted {
		t.Errorf("%s needs a row in docs/reference/losses.md, or a place in readOnly", name)
	}
}
