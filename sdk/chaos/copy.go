package chaos

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/history"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sim/bubble"
)

// Copy is one process of a service. Every start makes a new one. Any goroutine may call its
// methods.
type Copy struct {
	machine  *machine
	programs *programs
	host     *bubble.Host
	// ctx is the context of the service's function. stop ends it.
	ctx  context.Context
	stop context.CancelFunc
	// alive ends with the copy, and so does ctx.
	alive context.Context
	die   context.CancelFunc
	// returned is closed when the function has returned, and gone when its clients are closed too.
	returned, gone chan struct{}

	// programs.mu guards the fields below.
	ended bool
	// paused is nil unless the copy is paused. It is closed when the pause ends.
	paused chan struct{}
	// killAt is when a copy that was asked to stop is killed.
	killAt time.Time
	// clients are the open clients that were made with Options.
	clients []*kgo.Client
}

func newCopy(m *machine) *Copy {
	c := &Copy{machine: m, programs: m.service.programs, returned: make(chan struct{}), gone: make(chan struct{})}
	c.host = c.programs.bubble.NewHost(m.name, c.watch)
	c.alive, c.die = context.WithCancel(context.Background())
	c.ctx, c.stop = context.WithCancel(c.alive)
	return c
}

// Name returns the name of the service with the copy's number, such as "billing-2". It is the same
// after a restart, so it can be an instance id or a transactional id.
func (c *Copy) Name() string { return c.machine.name }

// Number returns the number of the copy, from 1 on.
func (c *Copy) Number() int { return c.machine.number }

// String returns the name.
func (c *Copy) String() string { return c.Name() }

// Addrs returns the addresses of all nodes, as a client's list of brokers.
func (c *Copy) Addrs() []string { return slices.Clone(c.programs.addrs) }

// DialContext is Cluster.DialContext for a client of this copy. Its connections end with the copy.
func (c *Copy) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return c.host.Dial(ctx, network, address)
}

// Dial is DialContext without a context.
func (c *Copy) Dial(network, address string) (net.Conn, error) {
	return c.DialContext(context.Background(), network, address)
}

// Options returns the options for a franz-go client of this copy, followed by more. Such a client
// is closed when the copy has ended. Its warnings go to the timeline.
func (c *Copy) Options(more ...kgo.Opt) []kgo.Opt {
	own := []kgo.Opt{kgo.SeedBrokers(c.programs.addrs...), kgo.Dialer(c.DialContext), kgo.WithContext(c.alive),
		kgo.WithHooks(clientHooks{c}), kgo.WithLogger(clientHooks{c})}
	return append(own, more...)
}

// Connect returns a client of package sdk with Options. It waits for the cluster until the context
// ends, and then returns the context's error.
func (c *Copy) Connect(ctx context.Context, more ...kgo.Opt) (*sdk.Client, error) {
	// sdk.Connect waits only if it has a deadline.
	waiting, cancel := context.WithTimeout(ctx, 365*24*time.Hour)
	defer cancel()
	client, err := sdk.Connect(waiting, strings.Join(c.programs.addrs, ","), c.Options(more...)...)
	if err != nil && ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return client, err
}

// ErrEnded is the error of Do for a copy that was killed or whose function has returned.
var ErrEnded = errors.New("the copy has ended")

// Do runs an effect on something that outlives the copy, such as the variables that stand for a
// database in the test. It waits while the copy is paused. Once the copy has ended, it returns
// ErrEnded and does not run the effect.
//
// An effect is like a transaction of a database: a crash never splits it, and no two run at the
// same time. So an effect must not call Do. Drawn faults often fall just before or after one.
func (c *Copy) Do(effect func()) error {
	p := c.programs
	p.reach(c, beforeEffect)
	for ran := false; !ran; {
		var paused chan struct{}
		var ended bool
		p.exclusively(func() {
			p.mu.Lock()
			paused, ended = c.paused, c.ended
			p.mu.Unlock()
			ran = paused == nil && !ended
			if ran {
				effect()
			}
		})
		if ended {
			return ErrEnded
		}
		if paused != nil {
			<-paused
		}
	}
	p.reach(c, afterEffect)
	return nil
}

// Do runs a function while no effect of a copy runs. The test looks at its database with it while
// copies are running.
func (c *Cluster) Do(f func()) { c.programs.exclusively(f) }

func (p *programs) exclusively(f func()) {
	p.effects <- struct{}{}
	defer func() { <-p.effects }()
	f()
}

// watch is the bubble.Watcher of the copy's host.
func (c *Copy) watch(a bubble.Action, sent bool) {
	switch {
	case a == bubble.Commit && sent:
		c.programs.reach(c, afterCommit)
	case a == bubble.Commit:
		c.programs.reach(c, beforeCommit)
	case a == bubble.Produce && sent:
		c.programs.reach(c, afterProduce)
	}
}

// run calls the service's function, and fails the test if the function does.
func (c *Copy) run() {
	defer close(c.returned)
	err := errors.New("its goroutine was ended, as by t.Fatal: return an error instead")
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("panic: %v\n%s", v, debug.Stack())
		}
		c.exit(err)
	}()
	err = c.machine.service.run(c.ctx, c)
}

// exit ends a copy whose function has returned. A paused one gets there when it continues.
func (c *Copy) exit(err error) {
	p := c.programs
	p.mu.Lock()
	defer p.mu.Unlock()
	for c.paused != nil {
		paused := c.paused
		p.mu.Unlock()
		<-paused
		p.mu.Lock()
	}
	if c.ended {
		return
	}
	stopped := c.ctx.Err() != nil
	clean := err == nil || stopped && errors.Is(err, context.Canceled)
	if clean {
		p.report.event(c.Name(), c.Name()+" ends cleanly")
	} else {
		p.report.event(c.Name(), fmt.Sprintf("%s fails: %s", c, history.FirstLine(err.Error())))
		p.t.Errorf("service %s fails in copy %d: %v", c.machine.service.name, c.Number(), err)
	}
	if !stopped {
		c.machine.wanted = false
	}
	c.record(clean)
}

// beginStop ends the function's context. The caller holds the mutex.
func (c *Copy) beginStop() {
	if c.killAt.IsZero() {
		c.killAt = time.Now().Add(c.machine.service.Grace)
		c.stop()
	}
}

// awaitStop returns when a copy has ended after beginStop. It kills one that takes too long.
func (c *Copy) awaitStop() {
	delay.For(c.alive, time.Until(c.killAt))
	c.programs.mu.Lock()
	defer c.programs.mu.Unlock()
	if !c.ended {
		c.programs.report.event(c.Name(), fmt.Sprintf("%s is killed: it has not stopped within %v", c, c.machine.service.Grace))
		c.record(false)
	}
}

// record ends the copy, and adds that to the service's ends. The caller holds the mutex.
func (c *Copy) record(clean bool) {
	s := c.machine.service
	s.ends = append(s.ends, End{Copy: c, At: time.Now(), Clean: clean})
	c.end()
}

// end cuts the copy off from nodes and effects, and only then lets its goroutines notice. The
// caller holds the mutex.
func (c *Copy) end() {
	c.ended = true
	c.machine.running = nil
	c.host.Kill()
	c.unblock()
	c.die()
	c.programs.remains = append(c.programs.remains, c)
	go c.closeClients()
}

// unblock lets the goroutines go on that wait for the end of a pause. The caller holds the mutex.
func (c *Copy) unblock() {
	if c.paused != nil {
		close(c.paused)
		c.paused = nil
	}
}

// closeClientsAfter is how long the function of a killed copy has to close its clients itself.
const closeClientsAfter = time.Second

// closeClients closes the clients of a copy that has ended, until its function has returned. A
// goroutine that waits for its records to be written returns only then.
func (c *Copy) closeClients() {
	defer close(c.gone)
	var closing sync.WaitGroup
	defer closing.Wait()
	for returned := false; !returned; {
		select {
		case <-c.returned:
			returned = true
		case <-time.After(closeClientsAfter):
		}
		c.programs.mu.Lock()
		for _, client := range c.clients {
			closing.Go(func() { closeClient(client) })
		}
		c.clients = nil
		c.programs.mu.Unlock()
	}
}

// closeClient closes a client that kgo.NewClient may still be initializing, since OnNewClient runs
// before that. The virtual clock moves only when all goroutines wait, so the sleep outlasts it.
func closeClient(client *kgo.Client) {
	time.Sleep(time.Nanosecond)
	client.CloseAllowingRebalance()
}

// clientHooks tracks the franz-go clients of a copy, and is their logger.
type clientHooks struct{ copy *Copy }

// OnNewClient implements kgo.HookNewClient.
func (h clientHooks) OnNewClient(client *kgo.Client) {
	h.copy.programs.mu.Lock()
	defer h.copy.programs.mu.Unlock()
	h.copy.clients = append(h.copy.clients, client)
}

// OnClientClosed implements kgo.HookClientClosed.
func (h clientHooks) OnClientClosed(client *kgo.Client) {
	h.copy.programs.mu.Lock()
	defer h.copy.programs.mu.Unlock()
	h.copy.clients = slices.DeleteFunc(h.copy.clients, func(o *kgo.Client) bool { return o == client })
}

// Level implements kgo.Logger.
func (clientHooks) Level() kgo.LogLevel { return kgo.LogLevelWarn }

// Log implements kgo.Logger. A copy that has ended logs nothing.
func (h clientHooks) Log(level kgo.LogLevel, message string, keyValues ...any) {
	if c := h.copy; level <= kgo.LogLevelWarn && c.alive.Err() == nil {
		c.programs.report.logger().With("client", c.Name()).Log(c.alive, slog.LevelWarn, message, keyValues...)
	}
}
