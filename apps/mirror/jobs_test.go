package mirror

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// jobsTest has jobs that run until they get a result, or until they are interrupted.
type jobsTest struct {
	jobs
	results chan error
	active  atomic.Int32
}

func withJobs(t *testing.T, test func(*testing.T, *jobsTest)) {
	synctest.Test(t, func(t *testing.T) {
		j := &jobsTest{results: make(chan error)}
		j.run = func(ctx context.Context, _ *protocol.MirrorJob, c caller) (result protocol.MirrorResult, err error) {
			j.active.Add(1)
			defer j.active.Add(-1)
			c.report(protocol.MirrorProgress{Done: 1})
			select {
			case err := <-j.results:
				return result, err
			case <-ctx.Done():
				return result, ctx.Err()
			}
		}
		j.allow(t.Context(), true)
		test(t, j)
	})
}

// askAfter polls a job after a pause.
func (j *jobsTest) askAfter(pause time.Duration, id byte) protocol.MirrorJobState {
	time.Sleep(pause)
	synctest.Wait()
	defer synctest.Wait()
	return j.poll(&protocol.MirrorJob{ID: [16]byte{id}})
}

func TestAJobRunsOnceAndOnlyWhileItsClientAsks(t *testing.T) {
	withJobs(t, func(t *testing.T, j *jobsTest) {
		j.askAfter(0, 1)
		for range 5 {
			if s := j.askAfter(jobLease/2, 1); s.Started || s.Done || s.Progress.Done != 1 {
				t.Fatalf("a running job is %+v", s)
			}
		}
		if time.Sleep(2 * jobLease); j.active.Load() != 0 {
			t.Fatal("the job outlasts its client")
		}
		if s := j.askAfter(0, 1); !s.Started {
			t.Fatalf("an interrupted job is %+v", s)
		}
		j.results <- errRestarted
		if s := j.askAfter(0, 1); !s.Started {
			t.Fatalf("a job whose mirror has changed is %+v", s)
		}
		j.results <- errors.New("why")
		if s := j.askAfter(jobMemory/2, 1); !s.Done || s.Error != "why" {
			t.Fatalf("a failed job is %+v", s)
		}
		if s := j.askAfter(jobMemory, 1); !s.Started {
			t.Fatalf("a forgotten job is %+v", s)
		}
	})
}

func TestJobsAreLimitedAndEndWithTheLeadership(t *testing.T) {
	withJobs(t, func(t *testing.T, j *jobsTest) {
		for id := range byte(jobsMax) {
			j.askAfter(0, id)
		}
		if s := j.askAfter(0, jobsMax); s.Started || len(s.Progress.Waiting) == 0 {
			t.Errorf("one job too many is %+v", s)
		}
		j.allow(t.Context(), false)
		if s := j.askAfter(0, 0); s.Started || s.Done || j.active.Load() != 0 {
			t.Errorf("without the leadership %d jobs run, and the first is %+v", j.active.Load(), s)
		}
		j.allow(t.Context(), true)
		if s := j.askAfter(0, 0); !s.Started {
			t.Errorf("in the next term the job is %+v", s)
		}
	})
}

func TestAJobIsConfirmedOnlyByALaterQuery(t *testing.T) {
	withJobs(t, func(t *testing.T, j *jobsTest) {
		var confirmed atomic.Bool
		j.run = func(ctx context.Context, _ *protocol.MirrorJob, c caller) (result protocol.MirrorResult, err error) {
			time.Sleep(jobLease / 2)
			err = c.confirm(ctx)
			confirmed.Store(err == nil)
			return result, err
		}
		j.askAfter(0, 1)
		j.askAfter(jobLease/4, 1)
		if s := j.askAfter(2*jobLease, 1); !s.Started || confirmed.Load() {
			t.Fatalf("an earlier query confirms the job, which is %+v", s)
		}
		if j.askAfter(jobLease*3/4, 1); !confirmed.Load() {
			t.Error("a later query does not confirm the job")
		}
	})
}
