package jetstream

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// plainAgenda does what agenda does by looking at all consumers.
type plainAgenda map[string]*plainEntry

type plainEntry struct {
	filters []string
	awake   bool
	due     time.Time
}

// take returns the names of the entries for which chosen is true, in order.
func (p plainAgenda) take(chosen func(e *plainEntry) bool) []string {
	names := []string{}
	for name, e := range p {
		if chosen(e) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func names(all []*consumer.Consumer) []string {
	names := []string{}
	for _, k := range all {
		names = append(names, k.Name)
	}
	return names
}

func TestAgenda(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, plain := newAgenda(), plainAgenda{}
		consumers := map[string]*consumer.Consumer{}
		now := time.Unix(1000, 0)
		name := rapid.SampledFrom([]string{"a", "b", "c", "d"})
		tokens := rapid.SampledFrom([]string{"x", "y", "x.y", "y.x"})
		filters := rapid.SliceOfN(rapid.SampledFrom([]string{"x", "y", "x.*", "*.y", "x.>", ">"}), 0, 3)
		same := func(what string, got, want []string) {
			if !slices.Equal(got, want) {
				t.Fatalf("%s: %v, want %v", what, got, want)
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				n, f := name.Draw(t, "name"), filters.Draw(t, "filters")
				k := consumers[n]
				if k == nil {
					k = &consumer.Consumer{Name: n}
					consumers[n] = k
					plain[n] = &plainEntry{}
				}
				k.Config = server.ConsumerConfig{FilterSubjects: f}
				a.add(k)
				if len(f) == 0 {
					f = []string{">"}
				}
				plain[n].filters = append(plain[n].filters, f...)
				plain[n].awake = true
			},
			"remove": func(t *rapid.T) {
				n := name.Draw(t, "name")
				if plain[n] != nil {
					a.remove(n)
				}
				delete(plain, n)
				delete(consumers, n)
			},
			"wake": func(t *rapid.T) {
				n := name.Draw(t, "name")
				a.wake(n)
				if plain[n] != nil {
					plain[n].awake = true
				}
			},
			"message": func(t *rapid.T) {
				s := tokens.Draw(t, "subject")
				got := names(a.concerned(index.Message{Subject: s}))
				slices.Sort(got)
				same(fmt.Sprint("concerned by ", s), got, plain.take(func(e *plainEntry) bool {
					matches := subject.MatchesAny(s, e.filters)
					e.awake = e.awake || matches
					return matches
				}))
			},
			"due": func(t *rapid.T) {
				n, due := name.Draw(t, "name"), time.Time{}
				if in := rapid.IntRange(-1, 5).Draw(t, "in"); in >= 0 {
					due = now.Add(time.Duration(in) * time.Second)
				}
				a.setDue(n, due)
				if plain[n] != nil {
					plain[n].due = due
				}
			},
			"time": func(t *rapid.T) {
				now = now.Add(time.Second)
				same("due", names(a.takeDue(now)), plain.take(func(e *plainEntry) bool {
					if e.due.IsZero() || e.due.After(now) {
						return false
					}
					e.due = time.Time{}
					e.awake = true
					return true
				}))
			},
			"step": func(*rapid.T) {
				same("awake", names(a.takeAwake()), plain.take(func(e *plainEntry) bool {
					was := e.awake
					e.awake = false
					return was
				}))
			},
		})
	})
}
