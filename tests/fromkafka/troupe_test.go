//go:build integration

package fromkafka

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// troupe runs the command, and returns its standard output. The error has its standard error.
func troupe(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var out, errs strings.Builder
	c := broker.Command(t, args...)
	c.Stdout = &out
	c.Stderr = &errs
	must(t, c.Start())
	defer time.AfterFunc(patience, func() { c.Process.Kill() }).Stop()
	err := c.Wait()
	if strings.Contains(out.String()+errs.String(), secret) {
		t.Errorf("troupe %q shows a password:\n%s%s", args, &out, &errs)
	}
	if err != nil {
		err = fmt.Errorf("troupe %q: %w\n%s%s", args, err, &out, &errs)
	}
	return out.String(), err
}

// target is a Troupe that gets the mirror "old".
type target struct {
	cluster
	t *testing.T
	// connection is the value of -b.
	connection string
}

// startTarget starts one node without logins. Its clients are super users, since a mirror needs an
// authorizer to copy ACLs.
func startTarget(t *testing.T) *target {
	b := broker.New(t, t.TempDir(), "--set", "authorizer.class.name=acl", "--set", "super.users=User:ANONYMOUS")
	b.Start()
	expectNoPasswords(t, b)
	return &target{cluster: cluster{addrs: []string{b.Addr}}, t: t, connection: b.Addr}
}

// expectNoPasswords checks the logs of nodes when the test ends.
func expectNoPasswords(t *testing.T, nodes ...*broker.Broker) {
	t.Cleanup(func() {
		for _, b := range nodes {
			if strings.Contains(b.Log(), secret) {
				t.Errorf("the log of %s has a password", b.Addr)
			}
		}
	})
}

// try runs a subcommand of "troupe mirror".
func (to *target) try(subcommand string, flags ...string) (string, error) {
	to.t.Helper()
	return troupe(to.t, append([]string{"mirror", subcommand, "old", "-b", to.connection}, flags...)...)
}

// mirror is try for a subcommand that must succeed.
func (to *target) mirror(subcommand string, flags ...string) string {
	to.t.Helper()
	out, err := to.try(subcommand, flags...)
	must(to.t, err)
	return out
}

// expectRefusal checks that a subcommand fails with some words.
func (to *target) expectRefusal(words, subcommand string, flags ...string) {
	to.t.Helper()
	if out, err := to.try(subcommand, flags...); err == nil || !strings.Contains(err.Error(), words) {
		to.t.Errorf("%s must fail with %q: %v\n%s", subcommand, words, err, out)
	}
}

// ask returns the JSON of a subcommand that must succeed.
func ask[T any](to *target, subcommand string, flags ...string) (result T) {
	to.t.Helper()
	must(to.t, json.Unmarshal([]byte(to.mirror(subcommand, append(flags, "--json")...)), &result))
	return result
}

// pause returns when the node has stopped copying.
func (to *target) pause() {
	to.t.Helper()
	to.mirror("pause")
	if s := ask[protocol.MirrorStatus](to, "status"); s.State != protocol.MirrorPaused {
		to.t.Fatalf("the mirror is %s", s.State)
	}
}

// awaitTopic waits until the status of a topic meets a condition.
func (to *target) awaitTopic(topic string, condition func(protocol.MirrorTopicStatus) bool) (last protocol.MirrorTopicStatus) {
	to.t.Helper()
	wait.For(to.t, patience, "the status of "+topic, func() error {
		s := ask[protocol.MirrorStatus](to, "status")
		for _, last = range s.Topics {
			if last.Name == topic && condition(last) {
				return nil
			}
		}
		return fmt.Errorf("%+v", s)
	})
	return last
}

// awaitStopped waits until a topic is stopped, and checks the reason and the remedy.
func (to *target) awaitStopped(topic, reason string) {
	to.t.Helper()
	s := to.awaitTopic(topic, func(s protocol.MirrorTopicStatus) bool { return s.State == protocol.MirrorStopped })
	expectWords(to.t, s.Problem, reason, "troupe topic delete "+topic)
}

// awaitEnds waits until copies end where their sources do.
func (to *target) awaitEnds(source *kafka, topics ...string) {
	to.t.Helper()
	for _, topic := range topics {
		wait.For(to.t, patience, "the copy of "+topic, func() error {
			if here, there := to.ends(to.t, topic), source.ends(to.t, topic); !slices.Equal(here, there) {
				return fmt.Errorf("it ends at %v, and its source at %v:\n%s", here, there, to.mirror("status"))
			}
			return nil
		})
	}
}

// expectCopies waits for the copies of topics that are not compacted, and compares their records.
func (to *target) expectCopies(source *kafka, topics ...string) {
	to.t.Helper()
	to.awaitEnds(source, topics...)
	for _, topic := range topics {
		expectSame(to.t, "the copy of "+topic, described(to.read(to.t, topic)), described(source.read(to.t, topic)))
	}
}

func expectWords(t *testing.T, text string, all ...string) {
	t.Helper()
	for _, words := range all {
		if !strings.Contains(text, words) {
			t.Errorf("%q is missing in:\n%s", words, text)
		}
	}
}
