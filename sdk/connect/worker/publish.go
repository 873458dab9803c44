package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

const (
	// publishInterval is how old the counters in another worker's answer can be.
	publishInterval = time.Second
	publishTimeout  = 10 * time.Second
)

// publishStatuses writes the rows that differ from this worker's tasks. So it also repairs those
// that an earlier owner has overwritten.
func (w *Worker) publishStatuses(ctx context.Context) {
	ticker := time.NewTicker(publishInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.reported:
		case <-ticker.C:
		}
		limited, cancel := context.WithTimeout(ctx, publishTimeout)
		err := w.statuses.Write(limited, w.outdatedRows())
		cancel()
		if err != nil && ctx.Err() == nil {
			w.env.Log.Warn("the status of the tasks is not published", "err", err)
			delay.For(ctx, publishInterval)
		}
	}
}

func (w *Worker) outdatedRows() map[state.StatusKey]*state.Status {
	assignment, rows := w.member.Assignment(), map[state.StatusKey]*state.Status{}
	for id, status := range w.supervisor.Statuses() {
		status.Member = assignment.Self
		stored, _ := w.statuses.Get(state.StatusKey{TaskID: id})
		have, _ := json.Marshal(stored) // none of its types can fail
		if want, _ := json.Marshal(status); !bytes.Equal(have, want) {
			rows[state.StatusKey{TaskID: id}] = &status
		}
	}
	for _, key := range w.supervisor.TakeTopics() {
		if _, isListed := w.statuses.Get(key); !isListed {
			rows[key] = &state.Status{}
		}
	}
	if assignment.IsLeader {
		for _, key := range w.statuses.Keys() {
			if c, _ := w.configs.Get(key.Connector); key.Task >= c.Tasks && assignment.Owners[key.TaskID] == nil {
				rows[key] = nil
			}
		}
	}
	return rows
}
