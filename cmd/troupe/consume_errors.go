package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// unknownTopicPatience is how long a broker may not know a topic before it counts as deleted.
const unknownTopicPatience = 5 * time.Second

// fetchErrors judges the errors of a client with kgo.KeepRetryableFetchErrors. Without that option
// the client would ask for damaged records for ever, and in silence.
type fetchErrors struct {
	// unknownSince is when the topic's id was first refused after the last records.
	unknownSince time.Time
}

// check returns the error that ends the command after the records are printed. It pauses after
// errors that pass, since the client repeats its fetch at once.
func (f *fetchErrors) check(ctx context.Context, fetches kgo.Fetches) error {
	hasRecords, passing := fetches.NumRecords() > 0, false
	if hasRecords {
		f.unknownSince = time.Time{}
	}
	for _, e := range fetches.Errors() {
		switch {
		case errors.Is(e.Err, context.DeadlineExceeded): // of a poll
		case errors.Is(e.Err, kerr.CorruptMessage):
			return fmt.Errorf("%s partition %d: the next records are damaged, and 'troupe doctor' names them: %w", e.Topic, e.Partition, e.Err)
		case !kerr.IsRetriable(e.Err) || errors.Is(e.Err, kerr.UnknownTopicID) && f.isDeleted():
			return fmt.Errorf("%s partition %d: %w", e.Topic, e.Partition, e.Err)
		default:
			passing = true
		}
	}
	if passing && !hasRecords {
		select {
		case <-ctx.Done():
		case <-time.After(retryPause):
		}
	}
	return nil
}

func (f *fetchErrors) isDeleted() bool {
	if f.unknownSince.IsZero() {
		f.unknownSince = time.Now()
	}
	return time.Since(f.unknownSince) >= unknownTopicPatience
}
