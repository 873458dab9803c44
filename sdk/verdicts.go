package sdk

import (
	"errors"
	"time"
)

// Final marks a handler's error as one that no retry can cure. The record goes to the dead letters
// at once. Final returns nil for nil.
func Final(err error) error { return judge(err, verdict{final: true}) }

// RetryAfter marks a handler's error so that the record is handled again after a pause. Later
// records of its key wait. The attempt does not count towards the group's Retries. RetryAfter
// returns nil for nil.
func RetryAfter(pause time.Duration, err error) error {
	return judge(err, verdict{pause: max(pause, time.Millisecond)})
}

// Stop marks a handler's error as one that ends the member: Consume or Transact commits what is
// handled and returns the error. The record is not handled. Stop returns nil for nil.
func Stop(err error) error { return judge(err, verdict{stop: true}) }

// verdict is an error with what it means for its record.
type verdict struct {
	error
	final, stop bool
	pause       time.Duration
}

func (v verdict) Unwrap() error { return v.error }

func judge(err error, v verdict) error {
	if err == nil {
		return nil
	}
	v.error = err
	return v
}

// verdictOf returns the outermost verdict of an error. An ordinary error has the zero verdict.
func verdictOf(err error) verdict {
	v, _ := errors.AsType[verdict](err)
	return v
}
