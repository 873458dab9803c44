package restart

import (
	"sync"
	"time"

	"github.com/troupe-broker/troupe/persistence/ids"
)

// progressLasts is for how long a node counts as recovering after a replica's last progress. The
// syncs of what that replica has written follow in this time.
const progressLasts = 10 * time.Second

// Recovery gives logs their turns to be opened, and knows whether the node is still recovering from
// its start.
//
// Without turns, thousands of logs take all workers and fill the disk's queue. Every sync then
// waits for seconds, the metadata log's and the disk's probe among them.
type Recovery struct {
	opensMax int

	mu sync.Mutex
	// opening has the logs whose turn it is. The value is true for a log that is being recovered.
	opening map[ids.PartitionID]bool
	// waiting has the logs that wait for a turn, with the same values.
	waiting map[ids.PartitionID]bool
	// queue has their order. It can also have logs that no longer wait.
	queue []ids.PartitionID
	// progressAt is the time of the last progress.
	progressAt time.Time
	// behind counts the followers that have not caught up since the start, which was at startedAt.
	behind    int
	startedAt time.Time
	// crowdedAt is when they were last many.
	crowdedAt time.Time
}

// BeginOpen reports whether it is the log's turn. If not, the log waits until an EndOpen returns
// it. isRecovery is set if the node's start is the reason for opening it.
func (r *Recovery) BeginOpen(id ids.PartitionID, isRecovery bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.opening == nil {
		r.opening = map[ids.PartitionID]bool{}
		r.waiting = map[ids.PartitionID]bool{}
	}
	if _, hasTurn := r.opening[id]; hasTurn || len(r.opening) < r.opensMax {
		r.opening[id] = isRecovery
		return true
	}
	if _, waits := r.waiting[id]; !waits {
		r.queue = append(r.queue, id)
	}
	r.waiting[id] = isRecovery
	return false
}

// IsBusy reports whether the next log would take the last turn, or wait for one.
func (r *Recovery) IsBusy() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.opening)+1 >= r.opensMax
}

// EndOpen ends a log's turn, or its wait. If that begins the turn of another log, the caller must
// send it message.OpenLog.
func (r *Recovery) EndOpen(id ids.PartitionID, now time.Time) (next ids.PartitionID, hasNext bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.opening[id] {
		r.progressAt = now
	}
	delete(r.opening, id)
	delete(r.waiting, id)
	for len(r.queue) > 0 && len(r.opening) < r.opensMax {
		next, r.queue = r.queue[0], r.queue[1:]
		if isRecovery, waits := r.waiting[next]; waits {
			delete(r.waiting, next)
			r.opening[next] = isRecovery
			return next, true
		}
	}
	return ids.PartitionID{}, false
}

// Progressed records that a follower has come closer to its leader than ever since the start. That
// can happen only so often, so a node that never catches up does not recover for ever.
func (r *Recovery) Progressed(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.progressAt = now
}

// IsRunning reports whether the node is recovering: it opens logs because of its start, or has just
// made progress.
func (r *Recovery) IsRunning(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, isRecovery := range r.opening {
		if isRecovery {
			return true
		}
	}
	return now.Sub(r.progressAt).Abs() < progressLasts // the clock may have been set back
}

// A node is crowded while more followers are behind than crowdTurns times the logs that it opens at
// once, and for up to crowdLingers until the last of them have caught up. That ends after
// crowdLasts: what is left then is bulk, which the disk takes in slices.
const (
	crowdTurns   = 4
	crowdLingers = 5 * time.Second
	crowdLasts   = 2 * time.Minute
)

// SetBehind counts a follower that is behind, or no longer counts it.
func (r *Recovery) SetBehind(isBehind bool, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.startedAt.IsZero() {
		r.startedAt = now
	}
	if r.hasMany() {
		r.crowdedAt = now
	}
	if isBehind {
		r.behind++
	} else {
		r.behind--
	}
}

// IsCrowded reports whether so many followers are behind that their work holds up the others.
func (r *Recovery) IsCrowded(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	lingers := r.behind > 0 && now.Sub(r.crowdedAt).Abs() < crowdLingers
	return (r.hasMany() || lingers) && now.Sub(r.startedAt).Abs() < crowdLasts
}

func (r *Recovery) hasMany() bool { return r.behind > crowdTurns*r.opensMax }
