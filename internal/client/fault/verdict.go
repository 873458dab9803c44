package fault

import (
	"errors"
	"time"
)

// Verdict is what an error means for its record. An ordinary error has the zero Verdict.
type Verdict struct {
	Final, Stop bool
	Pause       time.Duration
}

// marked is an error with its verdict.
type marked struct {
	error
	verdict Verdict
}

func (m marked) Unwrap() error { return m.error }

// Mark adds a verdict to an error. It returns nil for nil.
func Mark(err error, v Verdict) error {
	if err == nil {
		return nil
	}
	return marked{err, v}
}

// VerdictOf returns the outermost verdict of an error.
func VerdictOf(err error) Verdict {
	m, _ := errors.AsType[marked](err)
	return m.verdict
}
