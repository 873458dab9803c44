package sdk

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ticket is the place in the sender's buffer for one record, or for a part of a batch.
type ticket struct {
	caller context.Context
	// deadline ends the caller's wait, and window the attempts of franz-go. They differ if the
	// records have waited for buffer space. window is nil unless the ticket was admitted.
	deadline, window *window
	// ready is finished when all records have a result. Before, it is nil or the channel of those
	// who wait.
	ready    atomic.Pointer[chan struct{}]
	bytes    int64
	sequence uint32
	records  int16
	// moved is set when the records have gone to a new client.
	moved bool
}

// finished marks the tickets that have their results.
var finished = new(chan struct{})

func (t *ticket) volume() volume { return volume{int64(t.records), t.bytes} }

// finish ends the waits.
func (t *ticket) finish() {
	if waiting := t.ready.Swap(finished); waiting != nil {
		close(*waiting)
	}
}

// wait returns nil when finish was called, or the error for records without a result when the
// caller's context or the delivery timeout has ended.
func (t *ticket) wait() error {
	ready := t.ready.Load()
	if ready == finished {
		return nil
	}
	if ready == nil {
		channel := make(chan struct{})
		t.ready.CompareAndSwap(nil, &channel)
		ready = t.ready.Load()
	}
	if ready != finished {
		select {
		case <-*ready:
		case <-t.caller.Done():
		case <-t.deadline.Done():
		}
	}
	if t.ready.Load() == finished {
		return nil
	}
	if err := t.caller.Err(); err != nil {
		return maybeWritten(t.window.outlet.topic, err)
	}
	return t.failure(context.Canceled)
}

// needsNewClient reports whether franz-go would keep an error for ever, although its cause can be
// gone: the ID of a deleted topic, or a producer ID that was refused before an ACL was added.
func (t *ticket) needsNewClient(err error) bool {
	return (errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.ClusterAuthorizationFailed) && !t.moved) &&
		t.window.Err() == nil && t.window.outlet.sender.ended.Err() == nil
}

// failure returns the error for the caller of a record that franz-go has failed.
func (t *ticket) failure(err error) error {
	o := t.window.outlet
	timeout := timeoutError{o.sender.config.deliveryTimeout}
	switch {
	case isRecordRefusal(err):
		return notWritten(o.topic, err)
	case errors.Is(err, context.Canceled): // of this window, or that of an earlier record
		err = timeout
	case t.window.Err() != nil:
		err = fmt.Errorf("%w: %w", timeout, err)
	}
	return maybeWritten(o.topic, err)
}
