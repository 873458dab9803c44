package message

import "time"

// PauseCommits asks a transaction coordinator of this node to decide no commit for a moment, so
// that a backup can cut all logs between transactions. CommitsPaused answers it when every commit
// that was decided before has all its markers.
type PauseCommits struct {
	// Token is random, and names the pause. It is used once.
	Token uint64
	// For is how long the pause lasts at most. The coordinator may shorten it.
	For time.Duration
}

// CommitsPaused answers PauseCommits. Drained is false if the pause has ended before the markers
// were written, or was refused.
type CommitsPaused struct {
	Drained     bool
	LeaderEpoch int32 // the coordinator's
}

// ResumeCommits ends a pause. CommitsResumed answers it.
type ResumeCommits struct{ Token uint64 }

// CommitsResumed answers ResumeCommits.
type CommitsResumed struct {
	// Unbroken: the pause has lasted until now.
	Unbroken bool
	// LeaderEpoch is the coordinator's. Only the metadata quorum knows whether it has a successor.
	LeaderEpoch int32
}
