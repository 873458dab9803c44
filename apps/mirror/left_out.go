package mirror

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// leftOutSince returns a time of which a copy outside of the filters is complete, or zero.
func (w *watcher) leftOutSince(o *observation, m *image.Mirror, t *image.Topic) time.Time {
	if millis := w.cuts.notes(m).Behind[t.Name]; millis > 0 {
		return time.UnixMilli(millis)
	}
	return w.readableSince(o, m, t)
}

// leftOutSeconds returns the age of such a copy; 0 if it is unknown.
func (w *watcher) leftOutSeconds(o *observation, m *image.Mirror, t *image.Topic) float64 {
	since := w.leftOutSince(o, m, t)
	if since.IsZero() {
		return 0
	}
	return float64(max(time.Since(since).Milliseconds(), 0)) / 1000
}

// leftOutNotes reports the age of those copies among the ones that a failover opens.
func (w *watcher) leftOutNotes(named selection) (notes []string) {
	img, m := w.mirror()
	if m == nil {
		return nil
	}
	for t := range img.TopicsOfMirror(w.name) {
		if !w.isLeftOut(t) || (!named.isWhole() && !matchesAny(named.topics, t.Name)) {
			continue
		}
		state := "has never been complete"
		if since := w.leftOutSince(w.last(), m, t); !since.IsZero() {
			state = fmt.Sprintf("is complete only up to %s (%s ago)", since.UTC().Format(time.RFC3339),
				text.Duration(time.Since(since)))
		}
		notes = append(notes, fmt.Sprintf("The filters leave out the topic %s, and its copy %s. "+
			"Transactions that include it can be partial.", t.Name, state))
	}
	return notes
}
