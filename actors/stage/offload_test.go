package stage

import (
	"testing"
	"testing/synctest"

	"github.com/troupe-broker/troupe/actors/message"
)

// The spare goroutine counts towards the limit like any other. The bubble fails if it outlives the
// stage.
func TestOffloadedWorkKeepsItsLimitAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewReal(Options{Node: 1, Offloads: 2})
		defer s.Close()
		running, finish := make(chan bool, 5), make(chan bool)
		s.Spawn(at(1), receiver(func(c Context) {
			if c.Message() == "work" {
				c.Offload(0, func() any {
					running <- true
					<-finish
					return <-running
				})
			}
		}))
		for _, jobs := range []int{1, 5, 1, 2} {
			for range jobs {
				s.Send(at(1), "work")
			}
			for left := jobs; left > 0; left-- {
				if synctest.Wait(); len(running) != min(left, 2) {
					t.Errorf("%d of %d jobs run", len(running), left)
				}
				finish <- true
			}
			synctest.Wait()
		}
	})
}

func TestTheNodesOwnActorsDoNotQueueBehindOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewReal(Options{Node: 1, Offloads: 2})
		defer s.Close()
		started, finish := make(chan bool, 20), make(chan bool)
		defer close(finish)
		actors := []message.Address{at(1), message.DiskAt(1), message.ControllerAt(1), message.BrokerAt(1)}
		for i, address := range actors {
			s.Spawn(address, receiver(func(c Context) {
				if c.Message() == "work" {
					c.Offload(0, func() any {
						started <- true
						return <-finish
					})
				}
			}))
			for range 5 {
				s.Send(address, "work")
			}
			if synctest.Wait(); len(started) != 2*(i+1) {
				t.Errorf("with those of %v, %d jobs have started", address, len(started))
			}
		}
	})
}

func TestNoJobQueuesBehindABacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewReal(Options{Node: 1, Offloads: 8})
		defer s.Close()
		started, finish := make(chan bool, 101), make(chan bool)
		defer close(finish)
		work := func() any {
			started <- true
			return <-finish
		}
		s.Spawn(at(1), receiver(func(c Context) {
			if c.Message() == "work" {
				for range 100 {
					c.OffloadBacklog(0, work)
				}
				c.Offload(0, work)
			}
		}))
		s.Send(at(1), "work")
		if synctest.Wait(); len(started) != backlogWorkers+1 {
			t.Errorf("%d jobs have started", len(started))
		}
	})
}
