package chaos

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Service is a program of which several copies run. They are numbered from 1 on. Any goroutine of
// the test may call its methods.
type Service struct {
	// Grace is how long a copy may take to stop until it is killed, 30 s by default.
	Grace time.Duration

	programs *programs
	name     string
	run      func(ctx context.Context, me *Copy) error
	machines []*machine
	ends     []End
}

// End is how a copy has ended.
type End struct {
	Copy *Copy
	At   time.Time
	// Clean is set if the function has returned without an error, and was not killed before.
	Clean bool
}

// Serve starts copies of a service, each with a call of run. run is the program's main function: it
// connects through me, keeps its state in its own variables, and returns when its context ends.
//
// An error or a panic of run fails the test, unless the copy was killed before. The error of the
// context is no failure after Stop. A copy that returns by itself stays down. Copies that still run
// at the end of the test are killed.
func (c *Cluster) Serve(name string, copies int, run func(ctx context.Context, me *Copy) error) *Service {
	c.t.Helper()
	p := c.programs
	p.mu.Lock()
	defer p.mu.Unlock()
	if copies < 1 {
		c.t.Fatalf("service %s has %d copies: it needs at least one", name, copies)
	}
	if slices.ContainsFunc(p.machines, func(m *machine) bool { return m.service.name == name }) {
		c.t.Fatalf("there is a service %s already: choose another name", name)
	}
	s := &Service{Grace: 30 * time.Second, programs: p, name: name, run: run}
	for number := 1; number <= copies; number++ {
		m := &machine{service: s, number: number, name: fmt.Sprintf("%s-%d", name, number), wanted: true}
		s.machines = append(s.machines, m)
		m.start()
	}
	p.machines = append(p.machines, s.machines...)
	c.t.Cleanup(s.close)
	return s
}

// close ends the copies without a line in the story.
func (s *Service) close() {
	s.programs.mu.Lock()
	defer s.programs.mu.Unlock()
	for _, m := range s.machines {
		m.wanted = false
		if m.running != nil {
			m.running.end()
		}
	}
}

// with calls f with the machine of a copy and the mutex. The test fails if there is no such copy.
func (s *Service) with(number int, f func(m *machine)) {
	s.programs.t.Helper()
	if number < 1 || number > len(s.machines) {
		s.programs.t.Fatalf("there is no copy %d: service %s has the copies 1 to %d", number, s.name, len(s.machines))
	}
	s.programs.mu.Lock()
	defer s.programs.mu.Unlock()
	f(s.machines[number-1])
}

// Kill ends a copy as kill -9 does. It is down until Start or Heal.
//
// Go cannot end goroutines from outside. The copy's context ends and its goroutines run on until
// they return, but none of its requests reaches a node any more, and Copy.Do runs none of its
// effects.
func (s *Service) Kill(number int) {
	s.programs.t.Helper()
	s.with(number, func(m *machine) { m.kill(anywhere) })
}

// Pause stops a copy until Resume or Heal, as SIGSTOP or a long garbage collection does. Its
// goroutines run on until they wait for a node or call Copy.Do.
func (s *Service) Pause(number int) {
	s.programs.t.Helper()
	s.with(number, func(m *machine) { m.pause(anywhere) })
}

// Resume lets a paused copy continue.
func (s *Service) Resume(number int) {
	s.programs.t.Helper()
	s.with(number, (*machine).resume)
}

// CutOff separates a copy from all nodes until Reconnect or Heal. Its effects still run.
func (s *Service) CutOff(number int) {
	s.programs.t.Helper()
	s.with(number, func(m *machine) { m.disconnect(anywhere) })
}

// Reconnect ends CutOff.
func (s *Service) Reconnect(number int) {
	s.programs.t.Helper()
	s.with(number, (*machine).reconnect)
}

// Stop ends the context of a copy, as SIGTERM does in a deployment, and returns when the copy has
// ended. After Grace it is killed. It is down until Start.
func (s *Service) Stop(number int) {
	s.programs.t.Helper()
	s.stop(number)
}

// StopAll stops all copies at once, and returns when they have ended.
func (s *Service) StopAll() {
	numbers := make([]int, len(s.machines))
	for i := range numbers {
		numbers[i] = i + 1
	}
	s.stop(numbers...)
}

func (s *Service) stop(numbers ...int) {
	s.programs.t.Helper()
	var stopping []*Copy
	for _, number := range numbers {
		s.with(number, func(m *machine) {
			m.wanted = false
			if m.running != nil {
				stopping = append(stopping, m.running)
				s.programs.report.event(m.name, m.name+" is asked to stop")
				m.running.beginStop()
			}
		})
	}
	for _, c := range stopping {
		c.awaitStop()
	}
}

// Start starts a copy that is down, with a new call of the service's function.
func (s *Service) Start(number int) {
	s.programs.t.Helper()
	s.with(number, func(m *machine) {
		m.wanted = true
		m.startIfWanted()
	})
}

// Ends returns how copies have ended so far, in that order.
func (s *Service) Ends() []End {
	s.programs.mu.Lock()
	defer s.programs.mu.Unlock()
	return slices.Clone(s.ends)
}

// Crashed reports whether any copy has ended other than cleanly.
func (s *Service) Crashed() bool {
	return slices.ContainsFunc(s.Ends(), func(e End) bool { return !e.Clean })
}
