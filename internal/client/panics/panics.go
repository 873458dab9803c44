// Package panics hands the panic of a goroutine to the one that waits for its result.
//
// The console runs within a broker, and gives strangers' records, schemas and responses to several
// libraries. Its HTTP handler recovers only its own goroutine, so all others use this package.
package panics

import (
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
)

// Try returns the error of do, or an error for its panic. It logs a panic with its stack.
func Try(do func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			slog.Error("a part of a request has panicked", "err", cause, "stack", string(debug.Stack()))
			err = fmt.Errorf("the program has a fault: %v", cause)
		}
	}()
	return do()
}

// Get is [Try] for a function with a result.
func Get[T any](do func() (T, error)) (result T, err error) {
	err = Try(func() (err error) {
		result, err = do()
		return err
	})
	return result, err
}

// Group is a sync.WaitGroup whose Wait panics if a function has. The zero value is ready. One
// goroutine calls its methods.
type Group struct {
	// Limit is the most functions that run at once; 0: there is no limit.
	Limit int

	running sync.WaitGroup
	slots   chan struct{}
	once    sync.Once
	first   error
}

// Go runs do on a new goroutine, as soon as the limit allows.
func (g *Group) Go(do func()) {
	if g.Limit > 0 {
		if g.slots == nil {
			g.slots = make(chan struct{}, g.Limit)
		}
		g.slots <- struct{}{}
	}
	g.running.Go(func() {
		err := Try(func() error {
			do()
			return nil
		})
		if err != nil {
			g.once.Do(func() { g.first = err })
		}
		if g.Limit > 0 {
			<-g.slots
		}
	})
}

// Wait waits for all functions, and then panics with the error for the first panic among them.
func (g *Group) Wait() {
	g.running.Wait()
	if g.first != nil {
		panic(g.first)
	}
}
