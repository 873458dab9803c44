//go:build integration

package compare

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/wait"
)

const (
	// inPlace stands for TestUpgradeInPlace in the script of a correction.
	inPlace = "in-place"
	// settling is how long a cluster may take to come to rest after its restarts.
	settling = 30 * time.Second
)

// TestUpgradeInPlace holds the rule that an upgrade alone changes no exit code and no type.
func TestUpgradeInPlace(t *testing.T) {
	older, newer := findBuild(t, *olderCommit), findBuild(t, *newerCommit)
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
			wait.For(t, settling, line, func() (err error) {
				before[line], err = s.read(older, line)
				return err
			})
		}
	}

	stopWriting := clients.writeUntilStopped()
	s.upgrade(newer, clients.awaitProgress)
	stopWriting()
	s.prepareReading()
	clients.awaitCaughtUp()

	corrections := correctionsOf(t, inPlace, older, newer)
	var all []string
	compare := func(b build, line string) {
		var changes []string
		_ = wait.Poll(settling, func() error { // wantOnly reports what remains
			after, err := s.read(b, line)
			changes = before[line].Changes(after)
			if err != nil {
				changes = []string{fmt.Sprintf("%s, of %s: %v", line, cmp.Or(b.commit, "this checkout"), err)}
			}
			if unlisted, _ := Unmatched(changes, corrections); len(unlisted) > 0 {
				return errors.New("it differs")
			}
			return nil
		})
		all = append(all, changes...)
	}
	for _, line := range slices.Sorted(maps.Keys(before)) {
		compare(newer, line)
		if strings.Contains(line, "$LOGIN") { // a script on another machine may keep its older command
			compare(older, line)
		}
	}
	wantOnly(t, all, corrections)
}

// read runs a command that must succeed, and returns the types in its JSON.
func (s *site) read(b build, line string) (Types, error) {
	o, types := s.command(b, "", line), Types{}
	if o.exit != 0 {
		return nil, fmt.Errorf("exit code %d\n%.3000s%s", o.exit, o.text, o.problems)
	}
	if !strings.Contains(line, "--json") && !strings.Contains(line, " dump ") {
		return types, nil
	}
	values, err := parseJSON(o.text)
	types.Add(line+" > ", values)
	for path := range types {
		if pastFailure.MatchString(path) {
			delete(types, path)
		}
	}
	return types, err
}

// pastFailure matches the fields that a task has only if it has failed in its present worker. That
// depends on whether a broker's restart has cut one of its requests.
var pastFailure = regexp.MustCompile(`\.status\.tasks\[\]\.(failures|last_error|last_error_time)$`)
