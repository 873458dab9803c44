//go:build integration

package chaos_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/chaos"
)

var failure = flag.String("failure", "", "run the test with this `name` that fails or skips")

// markup must stay text in a timeline.
const markup = `</script><img src=x onerror=alert(1)>`

// downNodes returns the nodes that refuse connections at some time in the next four seconds.
func downNodes(c *chaos.Cluster) map[int]bool {
	down := map[int]bool{}
	for range 400 {
		for i, address := range c.Addrs() {
			if conn, err := c.Dial("tcp", address); err != nil {
				down[i+1] = true
			} else {
				conn.Close()
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
	return down
}

var kills = chaos.Plan{Faults: 8, During: 4 * time.Second, Kinds: []chaos.Fault{chaos.Kill}}

// failures are tests that go wrong, with patterns for their output and for their timeline's title.
var failures = []struct {
	name   string
	args   []string
	output []string
	title  string
	run    func(t *testing.T)
}{
	{name: "two faults (of 8)", title: "2 nodes were down", output: []string{
		`seed 1 fails, and needs 2 of its 8 faults:\n.* s  fault \d: node \d is killed, for .*\n.* s  fault \d: node \d is killed, for .*\n`,
		`again with .*-run '.*' -chaos.seed 1 -chaos.faults \d,\d\n`,
	}, run: func(t *testing.T) {
		chaos.Run(t, chaos.Plan{}, func(*testing.T, *chaos.Cluster) {})
		chaos.Run(t, kills, func(t *testing.T, c *chaos.Cluster) {
			down := downNodes(c)
			t.Log("this line is no failure")
			if len(down) > 1 {
				t.Errorf("%d nodes were down", len(down))
			}
			if len(down) < 2 {
				t.Errorf("%d nodes were down", len(down)) // another check, with the same words
			}
		})
	}},
	{name: "no fault", title: "&lt;/script&gt;&lt;img", output: []string{
		`seed 1 fails without any fault\n`, `-chaos.faults none\n`, `test: a\\x1b\[2J\\nb\n`,
	}, run: func(t *testing.T) {
		chaos.Run(t, kills, func(t *testing.T, c *chaos.Cluster) {
			c.Note("a\x1b[2J\nb")
			c.Note(markup)
			downNodes(c)
			t.Fatal(markup)
		})
	}},
	{name: "a panic", title: "panic: a node was down", output: []string{`needs 1 of its 8 faults`}, run: func(t *testing.T) {
		chaos.Run(t, kills, func(_ *testing.T, c *chaos.Cluster) {
			if len(downNodes(c)) > 0 {
				panic("a node was down")
			}
		})
	}},
	{name: "a service", title: "service probe fails in copy 1: ", output: []string{`needs 1 of its 8 faults`}, run: func(t *testing.T) {
		chaos.Run(t, kills, func(_ *testing.T, c *chaos.Cluster) {
			c.Serve("probe", 1, func(context.Context, *chaos.Copy) error {
				if len(downNodes(c)) > 0 {
					return errors.New("a node was down")
				}
				return nil
			})
			time.Sleep(5 * time.Second)
		})
	}},
	{name: "not shrunk", args: []string{"-chaos.shrink=0"}, title: "1 of 2 are there more than once: b", output: []string{
		`seed 1 fails\n`, `shop: Produce to node \d \(acks=1, orders-0 at 2\) with "b"\n`,
	}, run: func(t *testing.T) {
		chaos.Run(t, chaos.Plan{}, func(t *testing.T, c *chaos.Cluster) {
			c.CreateTopic("orders", 1)
			client := c.NewClient(kgo.ClientID("shop"), kgo.DefaultProduceTopic("orders"), kgo.DisableIdempotentWrite(),
				kgo.RequiredAcks(kgo.LeaderAck()))
			values := []string{"bb", "b", "b"}
			for _, v := range values {
				client.ProduceSync(t.Context(), kgo.StringRecord(v))
			}
			chaos.NothingTwice(t, values)
		})
	}},
	{name: "only once", title: "TestFailures/only_once fails", output: []string{`was not shrunk: in a second run it passes`},
		run: func(t *testing.T) {
			chaos.Run(t, chaos.Plan{}, func(t *testing.T, _ *chaos.Cluster) {
				if err := os.Mkdir(filepath.Join(os.TempDir(), "ran"), 0o700); err == nil {
					t.Error("the first run")
				}
			})
		}},
	{name: "skipped", output: []string{`^chaos: TestFailures/skipped: skipped seed 1, 2: the function has called t.Skip\nPASS\n`},
		run: skipTwice},
	{name: "strict", args: []string{"-chaos.strict"}, output: []string{`skipped seed 1, 2: .*\nFAIL\n`}, run: skipTwice},
}

func skipTwice(t *testing.T) {
	runs := 0
	chaos.Run(t, chaos.Plan{}, func(t *testing.T, _ *chaos.Cluster) {
		if runs++; runs <= 2 {
			t.Skip()
		}
	})
}

// TestFailures checks how failures are explained, and that the printed flags repeat them. The tests
// that fail run in a process of their own.
func TestFailures(t *testing.T) {
	for _, f := range failures {
		t.Run(f.name, func(t *testing.T) {
			if *failure != "" {
				if *failure == f.name {
					f.run(t)
				}
				return
			}
			t.Parallel()
			args := append([]string{"-test.run=^TestFailures$", "-failure", f.name, "-chaos.shrink=5m"}, f.args...)
			out, _, _ := runSelf(t, args...)
			for _, want := range f.output {
				if !regexp.MustCompile(want).Match(out) {
					t.Fatalf("want %s in\n%s", want, out)
				}
			}
			if f.title == "" {
				return
			}
			if err := errors.Join(checkTimeline(out, f.title), checkOneFailure(out)); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			if m := regexp.MustCompile(`-run '(.*)' (-chaos.seed 1 -chaos.faults .*)`).FindStringSubmatch(string(out)); m != nil {
				again, _, _ := runSelf(t, append(append(args, "-test.run", m[1]), strings.Fields(m[2])...)...)
				if err := checkTimeline(again, f.title); err != nil {
					t.Errorf("the replay: %v\n%s", err, again)
				}
			}
		})
	}
}

// checkOneFailure checks that no trial has added to the output.
func checkOneFailure(out []byte) error {
	if n := len(regexp.MustCompile(`--- FAIL: .*/seed=`).FindAll(out, -1)); n != 1 || strings.Contains(string(out), "no failure so far") {
		return fmt.Errorf("%d seeds fail, or there is output of trials", n)
	}
	return nil
}

// checkTimeline checks the title of the timeline that a failed test names.
func checkTimeline(out []byte, title string) error {
	m := regexp.MustCompile(`timeline: (.*)`).FindSubmatch(out)
	if m == nil {
		return errors.New("there is no timeline")
	}
	page, err := os.ReadFile(string(m[1]))
	switch {
	case err != nil:
		return err
	case strings.Contains(string(page), "<img"):
		return errors.New("the test's text has become markup")
	case !strings.Contains(string(page), "<title>"+title):
		return fmt.Errorf("want the title %q, got %s", title, regexp.MustCompile(`<title>.*`).Find(page))
	}
	return nil
}
