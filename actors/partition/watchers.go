package partition

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// watcherQueue holds the connections that wait for a change of the view, in the order of their
// requests. Finding one costs the same however many there are.
type watcherQueue struct {
	queue    []stage.Caller          // an answered one is zero
	head     int                     // all before it are answered
	notifyTo int                     // all before it are to be answered
	count    int                     // how many wait
	index    map[message.Address]int // positions in the queue; nil while it is short
}

// indexThreshold is the length up to which the queue is searched without an index.
const indexThreshold = 16

func (w *watcherQueue) len() int { return w.count }

// find returns the position of a connection in the queue, or -1.
func (w *watcherQueue) find(connection message.Address) int {
	if w.index != nil {
		if i, ok := w.index[connection]; ok {
			return i
		}
		return -1
	}
	for i := w.head; i < len(w.queue); i++ {
		if w.queue[i].Address == connection {
			return i
		}
	}
	return -1
}

// add puts a connection at the end of the queue. The connection must not be in it yet.
func (w *watcherQueue) add(c stage.Caller) {
	if c.IsZero() {
		return // the request wants no answer
	}
	w.queue = append(w.queue, c)
	w.count++
	switch {
	case w.index != nil:
		w.index[c.Address] = len(w.queue) - 1
	case len(w.queue)-w.head > indexThreshold:
		w.index = make(map[message.Address]int, 2*indexThreshold)
		for i := w.head; i < len(w.queue); i++ {
			if !w.queue[i].IsZero() {
				w.index[w.queue[i].Address] = i
			}
		}
	}
}

// remove takes a connection out of the queue.
func (w *watcherQueue) remove(connection message.Address) (c stage.Caller, ok bool) {
	i := w.find(connection)
	if i < 0 {
		return c, false
	}
	c = w.queue[i]
	w.drop(i)
	return c, true
}

// release answers a connection that no longer waits. An open request would keep the whole
// connection in memory.
func (w *watcherQueue) release(c stage.Context, connection message.Address) {
	if from, ok := w.remove(connection); ok {
		c.Answer(from, logChanged)
	}
}

// next takes out the first connection that is to be answered.
func (w *watcherQueue) next() (c stage.Caller, ok bool) {
	for ; w.head < w.notifyTo; w.head++ {
		c = w.queue[w.head]
		if !c.IsZero() {
			w.drop(w.head)
			return c, true
		}
	}
	return c, false
}

// drop removes the connection at a position.
func (w *watcherQueue) drop(i int) {
	delete(w.index, w.queue[i].Address)
	w.queue[i] = stage.Caller{}
	if w.count--; w.count > 0 {
		w.shrink()
		return
	}
	if cap(w.queue) > keptCapacity { // a long queue gives its memory back
		*w = watcherQueue{}
		return
	}
	*w = watcherQueue{queue: w.queue[:0], index: w.index}
}

// shrink compacts the queue when most of it is answered.
func (w *watcherQueue) shrink() {
	if len(w.queue) <= 2*w.count+keptCapacity {
		return
	}
	rest := watcherQueue{queue: make([]stage.Caller, 0, 2*w.count)}
	for i, c := range w.queue {
		if i == w.notifyTo {
			rest.notifyTo = len(rest.queue)
		}
		if !c.IsZero() {
			rest.add(c)
		}
	}
	if w.notifyTo == len(w.queue) {
		rest.notifyTo = len(rest.queue)
	}
	*w = rest
}

// notifyStep is how many watchers are answered at a time. Each of them answers its client and gets
// the next request, so a producer would have to wait if all were answered at once.
const notifyStep = 64

// notifyNextWatchers is a message of the partition to itself: answer more watchers.
type notifyNextWatchers struct{}

// notifyWatchers answers the connections that wait for a change of the view: the first ones now,
// the others in steps.
func (p *Partition) notifyWatchers(c stage.Context) {
	if !p.viewPublished {
		return
	}
	p.watchers.notifyTo = len(p.watchers.queue)
	if !p.notifying {
		p.notifyNextWatchers(c)
	}
}

func (p *Partition) notifyNextWatchers(c stage.Context) {
	p.notifying = false
	for range notifyStep {
		w, ok := p.watchers.next()
		if !ok {
			return
		}
		c.Answer(w, logChanged)
	}
	if p.watchers.head < p.watchers.notifyTo {
		p.notifying = true
		c.After(0, &notifyNextWatchers{}) // unlike a message, a timer lets other actors run first
	}
}

// logChanged is the same message for all watchers.
var logChanged = &message.LogChanged{}

// refuse answers all watchers with an error code.
func (w *watcherQueue) refuse(c stage.Context, code message.Code) {
	w.notifyTo = len(w.queue)
	refusal := &message.LogChanged{Code: code}
	for from, ok := w.next(); ok; from, ok = w.next() {
		c.Answer(from, refusal)
	}
}
