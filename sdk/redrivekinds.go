package sdk

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// letterKinds is a set of the kinds of dead letters that return only on request. It is stored.
type letterKinds uint8

const (
	// withdrawnLetters are those of cancelled and purged jobs.
	withdrawnLetters letterKinds = 1 << iota
	// unreadableLetters have a delivery time that the broker cannot read.
	unreadableLetters
)

var errUnreadableTime = errors.New("its delivery time cannot be read, so it would die again: " +
	"send the job anew, or run it at once with --ignore-bad-times")

// kindOf returns the empty set for an ordinary letter.
func kindOf(letter Letter) letterKinds {
	switch letter.Reason {
	case protocol.DeadCancelled, protocol.DeadPurged:
		return withdrawnLetters
	case protocol.DeadUnreadableTime:
		return unreadableLetters
	}
	return 0
}

// skippedKinds returns the kinds that the options do not ask for.
func skippedKinds(options RedriveOptions) (kinds letterKinds) {
	if options.Reason == "" {
		kinds |= withdrawnLetters
	}
	if !options.IgnoreBadTimes {
		kinds |= unreadableLetters
	}
	return kinds
}

func hasBadTime(letter *Letter) bool {
	return letter.Reason == protocol.DeadUnreadableTime || letter.Reason == protocol.DeadDistantTime
}

func isTimeHeader(h kgo.RecordHeader) bool {
	return h.Key == protocol.DelayHeader || h.Key == protocol.DeliverAtHeader
}
