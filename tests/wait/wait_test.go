package wait

import (
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// recorder keeps the message of a failure.
type recorder struct{ message string }

func (*recorder) Helper() {}

func (r *recorder) Fatalf(format string, args ...any) { r.message = fmt.Sprintf(format, args...) }

// countdown has the whole seconds until a state is reached.
type countdown struct{ end time.Time }

func (c countdown) left() int64 { return c.end.Unix() - time.Now().Unix() }

func (c countdown) isOver() bool { return c.left() == 0 }

func (c countdown) check() error {
	if c.isOver() {
		return nil
	}
	return fmt.Errorf("%d left", c.left())
}

func TestAWaitEndsWithItsStateOrItsLimit(t *testing.T) {
	const limit = 5 * time.Second
	for failure, run := range map[string]func(T, countdown){
		"not within 5s: 2 left":            func(t T, c countdown) { NoError(t, limit, c.check) },
		"zero: not within 5s: 2 left":      func(t T, c countdown) { For(t, limit, "zero", c.check) },
		"not within 5s: zero":              func(t T, c countdown) { Until(t, limit, "zero", c.isOver) },
		"not within 5s: got [2], want [0]": func(t T, c countdown) { Equal(t, limit, 0, c.left) },
	} {
		for needed, want := range map[time.Duration]string{0: "", time.Second: "", 7 * time.Second: failure} {
			synctest.Test(t, func(t *testing.T) {
				r, began := &recorder{}, time.Now()
				run(r, countdown{began.Add(needed)})
				late := time.Since(began) - min(needed, limit)
				if r.message != want || late < 0 || late > min(needed, 20*time.Millisecond) {
					t.Errorf("a state after %v: %q, %v late; want %q", needed, r.message, late, want)
				}
			})
		}
	}
}

func TestAStalledCheckIsNotTheLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := io.EOF
		NoError(t, time.Second, func() error {
			seen := state
			time.Sleep(time.Minute)
			state = nil
			return seen
		})
	})
}
