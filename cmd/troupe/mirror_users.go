package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/mirror/rights"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// addUserFlags adds those for the users of a new mirror.
func addUserFlags(c *cobra.Command, d *protocol.MirrorDefinition) {
	f := c.Flags()
	f.BoolVar(&d.CopyUsers, "copy-users", false,
		"from Troupe, also copy users and quotas; the source's user needs the permissions for a backup")
	f.Func("rename-user", "rename a user in the copied ACLs: `OLD=NEW`; can be repeated",
		func(pair string) error { return addRename(d, pair) })
	f.Func("rename-users-file", "a `file` with one OLD=NEW on each line",
		func(path string) error { return readRenames(d, path) })
}

func readRenames(d *protocol.MirrorDefinition, path string) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	for i, line := range strings.Split(strings.TrimPrefix(string(content), "\ufeff"), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if err := addRename(d, line); err != nil {
			return fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return nil
}

func addRename(d *protocol.MirrorDefinition, pair string) error {
	old, next, err := rights.ParseRename(pair)
	if err != nil {
		return err
	}
	if other := d.RenameUsers[old]; other != "" && other != next {
		return fmt.Errorf("%s is renamed to %s already", old, other)
	}
	if d.RenameUsers == nil {
		d.RenameUsers = map[string]string{}
	}
	d.RenameUsers[old] = next
	return nil
}
