package main

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"time"
)

const (
	// patience limits a wait for something that must happen. Reaching it is an error.
	patience = 5 * time.Minute
	// recovery limits a wait for something that may happen, such as a retry that succeeds.
	recovery = 20 * time.Second
	// commitTime exceeds the longest interval of automatic commits, which is five seconds.
	commitTime = 8 * time.Second
)

// A trial runs one way with one client against one cluster. Its topics, its group and its values
// begin with its name, so trials can run side by side.
type trial struct {
	*cluster
	ctx     context.Context
	name    string
	command []string // runs the client's driver
	drivers []*driver
	// passed is the first event that the trial still holds back.
	passed event
	err    error
}

// do runs steps until they return or call Fatalf, and then ends their drivers.
func (t *trial) do(steps func()) error {
	done := make(chan struct{})
	go func() {
		defer close(done)
		steps()
	}()
	<-done
	for _, d := range t.drivers {
		d.kill()
	}
	return t.err
}

// Fatalf ends the trial with an error.
func (t *trial) Fatalf(format string, args ...any) {
	t.err = fmt.Errorf(format, args...)
	runtime.Goexit()
}

func (t *trial) must(err error) {
	if err != nil {
		t.Fatalf("%w", err)
	}
}

func (t *trial) sleep(d time.Duration) {
	select {
	case <-time.After(d):
	case <-t.ctx.Done():
		t.must(t.ctx.Err())
	}
}

// holdsWithin polls a condition. Its pauses leave the processors to the hundred other trials.
func (t *trial) holdsWithin(limit time.Duration, holds func() bool) bool {
	for end := time.Now().Add(limit); !holds(); t.sleep(200 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// until polls a condition that must come to hold.
func (t *trial) until(what string, holds func() bool) {
	if !t.holdsWithin(patience, holds) {
		t.Fatalf("not within %v: %s", patience, what)
	}
}

// retry repeats a step until it succeeds.
func (t *trial) retry(what string, step func() error) {
	var err error
	succeeds := func() bool {
		err = step()
		return err == nil
	}
	if !t.holdsWithin(patience, succeeds) {
		t.Fatalf("%s: %w", what, err)
	}
}

// numbered returns values that no other trial has.
func (t *trial) numbered(noun string, count int) (values []string) {
	for n := range count {
		values = append(values, fmt.Sprintf("%s-%s-%03d", t.name, noun, n))
	}
	return values
}

// missing returns the wanted values that are not among those found.
func missing(wanted, found []string) []string {
	return slices.DeleteFunc(slices.Clone(wanted), func(value string) bool { return slices.Contains(found, value) })
}

// absent counts the values that should have been found.
func absent(wanted, found []string) result {
	return result{Count: len(missing(wanted, found)), Of: len(wanted)}
}

// present counts the values that should not have been found.
func present(unwanted, found []string) result {
	return result{Count: len(unwanted) - len(missing(unwanted, found)), Of: len(unwanted)}
}
