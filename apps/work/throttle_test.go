package work

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/sdk"
)

// runnerFunc is a service. A job's offset is its number.
type runnerFunc func(number int64) error

func (f runnerFunc) Run(_ context.Context, job Job) error { return f(job.Offset) }
func (runnerFunc) CanEndJobs() bool                       { return true }
func (runnerFunc) Check(context.Context) error            { return nil }

func unavailable(retryAfter time.Duration) error {
	return busyError{error: errors.New("503"), retryAfter: retryAfter, mayBeFailure: retryAfter == 0}
}

// tally counts the results of runs.
type tally struct {
	mu      sync.Mutex
	results map[string]int
	took    time.Duration
}

// runJobs delivers each job once, to workers that share a service. It must run in a bubble.
func runJobs(t *testing.T, workers, parallel int, jobs int64, service runnerFunc) *tally {
	counts, began := &tally{results: map[string]int{}}, time.Now()
	var next atomic.Int64
	var slots sync.WaitGroup
	for range workers {
		w := &Worker{Queue: new(sdk.Queue[[]byte]), Runner: service, Slowed: func(error) {},
			suspects: newSuspects(parallel), throttle: newThrottle(parallel)}
		w.Report = func(_ Job, outcome Outcome) {
			counts.mu.Lock()
			defer counts.mu.Unlock()
			counts.results[outcome.Result]++
		}
		for range parallel {
			slots.Go(func() {
				for number := next.Add(1); number <= jobs; number = next.Add(1) {
					time.Sleep(time.Duration(rand.IntN(3000)) * time.Microsecond) // the fetch
					var job Job
					job.Offset = number
					_ = w.handle(t.Context(), membership{present: t.Context(), running: t.Context()}, job)
				}
			})
		}
	}
	slots.Wait()
	counts.took = time.Since(began)
	return counts
}

// rateLimited takes one job in each interval.
func rateLimited(interval, retryAfter time.Duration) runnerFunc {
	var mu sync.Mutex
	var allowed time.Time
	return func(int64) error {
		time.Sleep(time.Millisecond)
		mu.Lock()
		defer mu.Unlock()
		if time.Now().Before(allowed) {
			return unavailable(retryAfter)
		}
		allowed = time.Now().Add(interval)
		return nil
	}
}

func withSlots(count int) runnerFunc {
	slots := make(chan struct{}, count)
	return func(int64) error {
		select {
		case slots <- struct{}{}:
			time.Sleep(time.Second)
			<-slots
			return nil
		default:
			return unavailable(0)
		}
	}
}

func TestLoadFailsNoJob(t *testing.T) {
	const jobs = 300
	outage := func() runnerFunc {
		end := time.Now().Add(time.Hour)
		return func(int64) error {
			if time.Now().Before(end) {
				return unavailable(0)
			}
			return nil
		}
	}
	for name, c := range map[string]struct {
		service func() runnerFunc
		// least is the time that the service needs for all jobs.
		least time.Duration
	}{
		"rate":       {func() runnerFunc { return rateLimited(time.Second, time.Second) }, jobs * time.Second},
		"no time":    {func() runnerFunc { return rateLimited(time.Second, 0) }, jobs * time.Second},
		"slots":      {func() runnerFunc { return withSlots(3) }, jobs / 3 * time.Second},
		"wrong time": {func() runnerFunc { return rateLimited(2*time.Second, time.Second) }, 10 * time.Minute},
		"outage":     {outage, time.Hour},
	} {
		for _, parallel := range []int{4, 16} {
			for _, workers := range []int{1, 3} {
				synctest.Test(t, func(t *testing.T) {
					got := runJobs(t, workers, parallel, jobs, c.service())
					isGentle := got.results[resultBusy] < 12*jobs*workers
					if got.results[resultDone] != jobs || got.took > 2*c.least || !isGentle {
						t.Errorf("%s, %d workers of %d slots: %v in %v", name, workers, parallel, got.results, got.took)
					}
				})
			}
		}
	}
}

func TestRetryAfterHoldsBackAllJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var refused atomic.Pointer[time.Time]
		runJobs(t, 1, 16, 100, func(number int64) error {
			if at := refused.Load(); at != nil && time.Now().After(*at) && time.Since(*at) < time.Minute {
				t.Errorf("job %d starts %v after the refusal", number, time.Since(*at))
			}
			if number == 50 && refused.CompareAndSwap(nil, new(time.Now())) {
				return unavailable(time.Minute)
			}
			return nil
		})
	})
}

func TestLongJobsHoldUpNoOthersAfterARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		got := runJobs(t, 1, 16, 16, func(int64) error {
			if time.Since(began) < time.Second {
				return unavailable(time.Second)
			}
			time.Sleep(time.Hour)
			return nil
		})
		if got.took > time.Hour+time.Minute {
			t.Errorf("the jobs took %v", got.took)
		}
	})
}

func TestJobThatIsAlwaysRefusedDoesNotStopTheOthers(t *testing.T) {
	for _, isRateLimit := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const jobs = 2000
			began := time.Now()
			got := runJobs(t, 1, 16, jobs, func(number int64) error {
				if number == 7 && time.Since(began) < time.Hour {
					return busyError{error: errors.New("refused"), mayBeFailure: !isRateLimit}
				}
				if number == jobs && time.Since(began) > 10*time.Second {
					t.Errorf("job %d starts after %v", number, time.Since(began))
				}
				time.Sleep(10 * time.Millisecond)
				return nil
			})
			failed := got.results[resultFailed]
			if (failed == 0) != isRateLimit || failed+got.results[resultDone] != jobs {
				t.Errorf("with a rate limit %v: %v", isRateLimit, got.results)
			}
		})
	}
}
