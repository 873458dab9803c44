package sdk

import "time"

// SetReturnTimeout changes how long a handler may run after its context has ended.
func SetReturnTimeout(to time.Duration) { returnTimeout = to }

// SetRoundRecords changes the size of a redrive's rounds, and returns the former one.
func SetRoundRecords(to int) (was int) {
	was, roundRecords = roundRecords, to
	return was
}
