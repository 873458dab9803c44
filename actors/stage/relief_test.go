package stage

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestActorsRunWhileAllWorkersAndOffloadsAreBlocked(t *testing.T) {
	const actors = 20
	s := NewReal(Options{Node: 1, Workers: 2, Offloads: 2})
	disk, blocked := make(chan struct{}), make(chan struct{}, 2*actors)
	defer s.Close()
	defer s.Relieve(false)
	defer close(disk)
	write := func() any {
		blocked <- struct{}{}
		return <-disk
	}
	for i := range int32(actors) {
		s.Spawn(message.PartitionAt(1, message.PartitionID{Index: i}), func() Actor {
			return ActorFunc(func(c Context) {
				if _, starts := c.Message().(*Started); starts {
					c.Offload(0, write)
					write()
				}
			})
		})
	}
	for end := time.Now().Add(time.Minute); len(blocked) < cap(blocked); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d of %d have run", len(blocked), cap(blocked))
		}
		s.Relieve(true)
	}
}

// A busy disk blocks all workers for a moment. More partitions at once would only make it busier.
func TestPartitionsWaitUnlessTheDiskHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewReal(Options{Node: 1, Workers: 2})
		disk, reading, answered := make(chan bool), make(chan bool, 20), make(chan bool, 1)
		defer s.Close()
		defer s.Relieve(false)
		defer close(disk)
		for i := range int32(cap(reading)) {
			s.Spawn(message.PartitionAt(1, message.PartitionID{Index: i}), receiver(func(c Context) {
				if _, starts := c.Message().(*Started); starts {
					reading <- true
					<-disk
				}
			}))
		}
		s.Spawn(at(1), receiver(func(c Context) {
			if _, starts := c.Message().(*Started); starts {
				answered <- true
			}
		}))
		for range hangCalls {
			synctest.Wait()
			s.Relieve(true)
		}
		if synctest.Wait(); len(reading) != 2 || len(answered) != 1 {
			t.Errorf("%d partitions read, and %d other actors have run", len(reading), len(answered))
		}
		s.Relieve(true)
		if synctest.Wait(); len(reading) != cap(reading) {
			t.Errorf("during a hang, %d partitions run", len(reading))
		}
	})
}
