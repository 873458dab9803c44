package rest

import (
	"context"
	"fmt"
	"testing"
	"time"
)

func TestOutage(t *testing.T) {
	now := time.Unix(1, 0)
	for err, want := range map[error]bool{
		nil: false, ErrUnknownID: false, context.Canceled: false, &AccessError{Refused: true}: false,
		context.DeadlineExceeded: true, fmt.Errorf("schema 1: %w", &AccessError{}): true,
	} {
		o := Outage{Pause: time.Second}
		if o.Observe(err, now) != want || o.Lasts(now) != want || (o.Err != nil) != want || o.Lasts(now.Add(time.Second)) {
			t.Errorf("after %v the state is %+v, want an outage: %v", err, o, want)
		}
	}
}
