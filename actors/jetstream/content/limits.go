package content

import (
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
)

// Lead has limits applied from now on, and removes what exceeds them. The messages that earlier
// leaders have deleted must be removed before.
//
// A limit that refuses new messages removes none here. The stream can be above it because
// deletions were not stored in time, or through records of Kafka's producers.
func (c *Content) Lead(to Sink) {
	c.leading = true
	if !c.Config.DiscardNewPer {
		c.limitSubjects(to)
	}
	if c.Config.Discard != server.DiscardNew {
		c.limitTotals(to)
	}
}

// SetConfig installs another configuration, and removes what exceeds its limits. Limits that
// refuse new messages remove some only when they are lowered.
func (c *Content) SetConfig(config server.StreamConfig, to Sink) {
	lowers := isLower(config.MaxMsgs, c.Config.MaxMsgs) || isLower(config.MaxBytes, c.Config.MaxBytes)
	c.Config = config
	c.SetHistory(historyOf(&config))
	c.limitSubjects(to)
	if lowers || !c.refusesWhenFull() {
		c.limitTotals(to)
	}
}

// isLower compares two limits, which apply if they are positive.
func isLower(limit, than int64) bool { return limit > 0 && (than <= 0 || limit < than) }

const (
	// historyMax is the highest limit for which the state of a subject lists its messages. Each append
	// copies the list.
	historyMax = 256
	// historySpare is room for the messages above the limit that a follower has not removed yet.
	historySpare = 64
)

// historyOf returns index.Files.History for a stream.
func historyOf(c *server.StreamConfig) int {
	if c.MaxMsgsPer <= 1 || c.MaxMsgsPer > historyMax {
		return 0
	}
	return int(c.MaxMsgsPer) + historySpare
}

// subjectLimit is how many messages a subject keeps; 0: all. A limit of one removes the same
// messages whatever was deleted, so every replica applies it.
func (c *Content) subjectLimit() uint64 {
	if most := c.Config.MaxMsgsPer; most == 1 || most > 1 && c.leading {
		return uint64(most)
	}
	return 0
}

// limitSubjects is limitSubject for all subjects.
func (c *Content) limitSubjects(to Sink) {
	most := c.subjectLimit()
	// Each subject has a message. Only those beyond that can bring one above the limit.
	if all := c.State(); most == 0 || all.Messages-uint64(all.Subjects) < most {
		return
	}
	var full []string
	c.Subjects(nil, func(name string, s index.Subject) {
		if s.Count > most {
			full = append(full, name)
		}
	})
	slices.Sort(full)
	for _, name := range full {
		c.limitSubject(name, to)
	}
}

// limitSubject removes a subject's oldest messages above its limit.
func (c *Content) limitSubject(name string, to Sink) {
	for most := c.subjectLimit(); most > 0 && c.Subject(name).Count > most; {
		to(c.RemoveFirst(name))
	}
}

// limitTotals removes the oldest messages above the stream's limits.
func (c *Content) limitTotals(to Sink) {
	for c.leading && c.exceeds() {
		m, ok := c.Next(0, nil)
		if !ok {
			break
		}
		c.removeOne(m.Sequence, to)
	}
}

func (c *Content) exceeds() bool {
	messages, bytes := c.Totals()
	return c.Config.MaxMsgs > 0 && messages > uint64(c.Config.MaxMsgs) || c.Config.MaxBytes > 0 && bytes > uint64(c.Config.MaxBytes)
}
