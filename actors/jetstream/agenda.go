package jetstream

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidwall/btree"

	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// agenda knows which consumers have something to do. A stream can have thousands, and each message
// concerns few of them.
type agenda struct {
	entries map[string]*agendaEntry
	// byFilter has the consumers by the subjects that they are for.
	byFilter subject.Routes[*agendaEntry]
	// awake are those that the next step looks at.
	awake []*agendaEntry
	// byDue has those that have to be looked at some time, the earliest first.
	byDue *btree.BTreeG[*agendaEntry]
	// searches counts the calls of concerned.
	searches uint64
}

type agendaEntry struct {
	consumer *consumer.Consumer
	// filters are the present ones, and earlier ones: messages of those may be unacknowledged.
	filters map[string]bool
	awake   bool
	due     time.Time // zero: never
	// found is the last search that has found the entry.
	found uint64
}

func newAgenda() agenda {
	return agenda{entries: map[string]*agendaEntry{}, byDue: btree.NewBTreeGOptions(func(a, b *agendaEntry) bool {
		return cmp.Or(a.due.Compare(b.due), cmp.Compare(a.consumer.Name, b.consumer.Name)) < 0
	}, btree.Options{NoLocks: true})}
}

// add adds a consumer, or notes that its configuration has changed.
func (a *agenda) add(k *consumer.Consumer) {
	e := a.entries[k.Name]
	if e == nil {
		e = &agendaEntry{consumer: k, filters: map[string]bool{}}
		a.entries[k.Name] = e
	}
	filters := k.FiltersInForce()
	if len(filters) == 0 {
		filters = []string{">"}
	}
	for _, f := range filters {
		if !e.filters[f] {
			e.filters[f] = true
			a.byFilter.Add(f, e)
		}
	}
	a.wakeEntry(e)
}

func (a *agenda) remove(name string) {
	e := a.entries[name]
	for f := range e.filters {
		a.byFilter.Remove(f, e)
	}
	a.setDue(name, time.Time{})
	if e.awake {
		a.awake = slices.DeleteFunc(a.awake, func(one *agendaEntry) bool { return one == e })
	}
	delete(a.entries, name)
}

// wake has the next step look at a consumer, because a client, a message or the time has changed
// something for it.
func (a *agenda) wake(name string) {
	if e := a.entries[name]; e != nil {
		a.wakeEntry(e)
	}
}

func (a *agenda) wakeEntry(e *agendaEntry) {
	if !e.awake {
		e.awake = true
		a.awake = append(a.awake, e)
	}
}

// takeAwake returns the consumers that are awake, by name. They sleep again.
func (a *agenda) takeAwake() []*consumer.Consumer {
	all := make([]*consumer.Consumer, len(a.awake))
	for i, e := range a.awake {
		e.awake = false
		all[i] = e.consumer
	}
	clear(a.awake)
	a.awake = a.awake[:0]
	slices.SortFunc(all, func(x, y *consumer.Consumer) int { return cmp.Compare(x.Name, y.Name) })
	return all
}

// concerned returns the consumers that are or were for a message, and wakes them.
func (a *agenda) concerned(m index.Message) (all []*consumer.Consumer) {
	a.searches++
	a.byFilter.Visit(m.Subject, func(e *agendaEntry) {
		if e.found != a.searches {
			e.found = a.searches
			all = append(all, e.consumer)
			a.wakeEntry(e)
		}
	})
	return all
}

// removed reports a removed message to the consumers that are or were for it.
func (a *agenda) removed(m index.Message) {
	for _, k := range a.concerned(m) {
		k.Removed(m)
	}
}

// endTurn notes when a consumer that has had a turn needs the next one.
func (a *agenda) endTurn(k *consumer.Consumer, now time.Time) {
	a.setDue(k.Name, consumerDue(k, now))
	if k.TurnEnded() {
		a.wake(k.Name)
	}
}

// inactiveCheck is how often consumers are checked that are deleted when nobody uses them. Those
// with a short time for that are checked more often.
const (
	inactiveCheck    = 500 * time.Millisecond
	inactiveCheckMin = 10 * time.Millisecond
)

// consumerDue is when a consumer has something to do next; zero: never. Those that are checked
// regularly are checked at the same times, which saves timers.
func consumerDue(k *consumer.Consumer, now time.Time) time.Time {
	due := k.Due(now)
	if k.Config.InactiveThreshold > 0 || k.IsPush() {
		step := inactiveCheck
		if threshold := k.Config.InactiveThreshold; threshold > 0 {
			step = max(min(step, threshold/2), inactiveCheckMin)
		}
		check := now.Truncate(step).Add(step)
		if due.IsZero() || check.Before(due) {
			return check
		}
	}
	return due
}

// setDue sets when a consumer has to be looked at again; zero: never.
func (a *agenda) setDue(name string, due time.Time) {
	e := a.entries[name]
	if e == nil || e.due.Equal(due) {
		return
	}
	if !e.due.IsZero() {
		a.byDue.Delete(e)
	}
	e.due = due
	if !due.IsZero() {
		a.byDue.Set(e)
	}
}

// nextDue is when takeDue has something to return next; zero: never.
func (a *agenda) nextDue() time.Time {
	if e, ok := a.byDue.Min(); ok {
		return e.due
	}
	return time.Time{}
}

// takeDue returns the consumers whose time has come, by name, and wakes them.
func (a *agenda) takeDue(now time.Time) (all []*consumer.Consumer) {
	for due := a.nextDue(); !due.IsZero() && !now.Before(due); due = a.nextDue() {
		e, _ := a.byDue.PopMin()
		e.due = time.Time{}
		a.wakeEntry(e)
		all = append(all, e.consumer)
	}
	slices.SortFunc(all, func(x, y *consumer.Consumer) int { return cmp.Compare(x.Name, y.Name) })
	return all
}
