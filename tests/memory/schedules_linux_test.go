//go:build integration

package memory_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/wait"
)

func reminder(i int, at string) *nats.Msg {
	m := nats.NewMsg(fmt.Sprintf("reminders.order.%036d", i))
	m.Header.Set("Nats-Schedule", "@at "+at)
	m.Header.Set("Nats-Schedule-Target", "reminders.due")
	return m
}

func TestSchedulesEndAtTheirShareOfMemory(t *testing.T) {
	const step, countMin, countMax, tooManyRequests = 2000, 50_000, 300_000, 10167
	n := startNode(t, smallestMiB)
	js := n.connectNATS()
	wait.NoError(t, patience, func() error {
		_, err := js.CreateStream(t.Context(),
			jetstream.StreamConfig{Name: "reminders", Subjects: []string{"reminders.>"}, AllowMsgSchedules: true})
		return err
	})
	later := func(i int) *nats.Msg { return reminder(i, "2099-01-01T09:00:00Z") }
	publish := func(m *nats.Msg) error {
		return publishRange(n, js, 0, 1, func(int) *nats.Msg { return m })
	}
	var err error
	count := 0
	for ; err == nil && count < countMax; count += step {
		err = publishRange(n, js, count, count+step, later)
	}
	api, ok := errors.AsType[*jetstream.APIError](err)
	if !ok || api.ErrorCode != tooManyRequests || !strings.Contains(api.Description, "schedules") || count < countMin {
		t.Fatalf("after %d schedules the error is %v", count, err)
	}
	t.Logf("the stream is full at %d schedules", count)
	n.checkPeak("running")
	n.restart()
	stream := n.openStream(js, "reminders")
	n.checkPeak("after a restart")

	// A full stream still replaces and runs its schedules.
	must(t, publish(reminder(0, time.Now().UTC().Format(time.RFC3339))))
	wait.NoError(t, patience, func() error {
		_, err := stream.GetLastMsgForSubject(t.Context(), "reminders.due")
		return err
	})
	must(t, stream.Purge(t.Context(), jetstream.WithPurgeSequence(uint64(count/4))))
	wait.NoError(t, patience, func() error { return publish(later(countMax)) })
}
