//go:build integration

package compare

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/wait"
)

// TestUpgradeInPlace holds the rule that an upgrade alone changes no exit code and no type.
func TestUpgradeInPlace(t *testing.T) {
	for _, commit := range []string{lastRelease, release050} {
		t.Run(commit, func(t *testing.T) { upgradeInPlace(t, findBuild(t, commit), findBuild(t, *newerCommit)) })
	}
}

func upgradeInPlace(t *testing.T, older, newer build) {
	s := startSite(t, older)
	defer func() { s.stopBackground() }()
	s.fill()
	clients := s.startClients()
	s.prepareReading()
	clients.awaitCaughtUp()
	commands := commandsOf(t, older)
	before := map[string]Types{}
	for _, line := range readers {
		if hasCommand(commands, line) {
			s.awaitReading(older, line, func(types Types) error {
				before[line] = types
				return nil
			})
		}
	}

	stopWriting := clients.writeUntilStopped()
	s.upgrade(newer, clients.awaitProgress)
	stopWriting()
	s.prepareReading()
	clients.awaitCaughtUp()

	// Scripts may run the command of either build.
	for _, b := range []build{newer, older} {
		for _, line := range slices.Sorted(maps.Keys(before)) {
			if b.commit == newer.commit || strings.Contains(line, "$LOGIN") {
				s.awaitReading(b, line, before[line].wantIn)
			}
		}
	}
}

func (t Types) wantIn(newer Types) error {
	if changes := t.Changes(newer); len(changes) > 0 {
		return errors.New(strings.Join(changes, "\n"))
	}
	return nil
}

// settling is how long a command may take to show a cluster that is at rest.
const settling = 30 * time.Second

// awaitReading repeats a command until it succeeds, and check accepts the types in its JSON.
func (s *site) awaitReading(b build, line string, check func(Types) error) {
	err := wait.Poll(settling, func() error {
		o := s.command(b, "", line)
		if o.exit != 0 {
			return fmt.Errorf("exit code %d\n%.3000s%s", o.exit, o.text, o.problems)
		}
		types := Types{}
		if strings.Contains(line, "--json") || strings.Contains(line, " dump ") {
			values, err := parseJSON(o.text)
			if err != nil {
				return err
			}
			types.Add("", values)
		}
		return check(types)
	})
	if err != nil {
		s.t.Errorf("troupe %s, of version %v: %v", line, b.version, err)
	}
}
