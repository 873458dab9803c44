package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// stagger is the pause between the starts of two trials, so that their JVMs do not start at once.
const stagger = 300 * time.Millisecond

// A pairing is a way with one of its clients.
type pairing struct {
	way    way
	client client
}

// measure runs all pairings against a broker: those that age on one node, and meanwhile the others
// on three.
func (b *bench) measure(ctx context.Context, broker string, pairings []pairing) {
	var clusters sync.WaitGroup
	for nodes, ages := range map[int]bool{1: true, 3: false} {
		own := slices.DeleteFunc(slices.Clone(pairings), func(p pairing) bool { return p.way.ages != ages })
		if len(own) == 0 {
			continue
		}
		clusters.Go(func() {
			c := &cluster{dir: filepath.Join(b.work, fmt.Sprint(broker, "-", nodes))}
			defer c.kill()
			if err := b.start(ctx, c, broker, nodes); err != nil {
				for _, p := range own {
					b.record(broker, p, result{Error: err.Error()})
				}
				return
			}
			defer c.client.Close()
			b.runTrials(ctx, c, broker, own)
		})
	}
	clusters.Wait()
}

// start returns when a cluster serves topics and groups.
func (b *bench) start(ctx context.Context, c *cluster, broker string, nodes int) error {
	if err := os.Mkdir(c.dir, 0o755); err != nil {
		return err
	}
	startNodes := b.startTroupe
	if broker == kafka {
		startNodes = b.startKafka
	}
	if err := startNodes(ctx, c, nodes); err != nil {
		return err
	}
	client, err := c.connect()
	if err != nil {
		return err
	}
	c.client = client
	c.admin = kadm.NewClient(client)
	t := &trial{cluster: c, ctx: ctx}
	return t.do(func() {
		t.createTopic("ready", 1)
		t.write("ready", 0, "ready")
		t.commitStart("ready")
	})
}

func (b *bench) runTrials(ctx context.Context, c *cluster, broker string, pairings []pairing) {
	for i := range c.gates {
		c.gates[i].pending.Add(len(pairings))
	}
	var trials sync.WaitGroup
	for _, p := range pairings {
		trials.Go(func() {
			t := &trial{cluster: c, ctx: ctx, name: p.way.name + "-" + p.client.name, command: b.commands[p.client]}
			var r result
			if err := t.do(func() { r = p.way.run(t) }); err != nil {
				r = result{Error: err.Error()}
			}
			t.pass(eventCount)
			b.record(broker, p, r)
		})
		if ctx.Err() == nil {
			time.Sleep(stagger)
		}
	}
	trials.Wait()
}
