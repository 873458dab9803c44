package state

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

// seeds are the brokers that were in the cluster a moment ago. Each run of a task and each change
// makes a client, which would wait for a frozen broker among the configured seeds.
type seeds struct {
	configured []string
	stop       context.CancelFunc
	stopped    chan struct{}

	mu   sync.Mutex
	live []string
}

// follow keeps the live brokers, also as the seeds of admin. Without an answer it returns to the
// configured ones, since all addresses can have changed.
func (s *seeds) follow(ctx context.Context, admin *kgo.Client) {
	const interval, timeout = 2 * time.Second, 5 * time.Second
	defer close(s.stopped)
	for isRunning := true; isRunning; isRunning = delay.For(ctx, interval) {
		limited, cancel := context.WithTimeout(ctx, timeout)
		brokers, _ := anynode.Hedge(limited, kadm.NewClient(admin).ListBrokers)
		cancel()
		var live []string
		for _, b := range brokers {
			live = append(live, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
		}
		if live == nil {
			live = s.configured
		}
		s.mu.Lock()
		if !slices.Equal(live, s.live) && admin.UpdateSeedBrokers(live...) == nil {
			s.live = live
		}
		s.mu.Unlock()
	}
}

// NewKafka returns a client for a short life, such as one run of a task.
func (c *Cluster) NewKafka(options ...kgo.Opt) (*kgo.Client, error) {
	c.seeds.mu.Lock()
	live := c.seeds.live
	c.seeds.mu.Unlock()
	return c.Inner.NewKafka(append(options, kgo.SeedBrokers(live...), kgo.WithLogger(nil))...)
}
