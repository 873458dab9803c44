package mirrors

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/apps/mirror"
	"github.com/troupe-broker/troupe/sim/bubble"
	"github.com/troupe-broker/troupe/sim/world"
)

// settings let failures be noticed within a second, so that a seed is short.
var settings = map[string]string{
	"broker.heartbeat.interval.ms":                                "200",
	"broker.session.timeout.ms":                                   "1000",
	"replica.lag.time.max.ms":                                     "1000",
	"offsets.topic.num.partitions":                                "2",
	"transaction.state.log.num.partitions":                        "2",
	"transaction.abort.timed.out.transaction.cleanup.interval.ms": "500",
	"log.cleaner.backoff.ms":                                      "300",
	"log.retention.check.interval.ms":                             "300",
	"log.initial.task.delay.ms":                                   "0",
	"files.open.max":                                              "200",
}

// regions are the two clusters. Only the bubble's driver changes them.
type regions struct {
	// home is the first source, and away has its copy.
	home, away *region
	machines   []*machine
	// linkCuts counts the faults that separate the regions.
	linkCuts int
	// pendingFaults counts those that are scheduled, and have not begun.
	pendingFaults atomic.Int32
	log           *slog.Logger
}

type region struct {
	name     string
	machines []*machine
	// operator has no faults of its own.
	operator *kgo.Client
	// onImage, if set, is called when a node has new metadata.
	onImage func(*machine)
}

// machine is a node with its faults.
type machine struct {
	*world.Node
	region  *region
	process *process
	// faulty is set during a passing fault, and lost while the story keeps the node down.
	faulty, lost bool
	// isolated: it reaches no other node of its region.
	isolated bool
	// linkCuts counts the faults that separate it from the other region.
	linkCuts int
}

// process is the part of an incarnation that runs mirrors.
type process struct {
	*mirror.Runner
	machine *machine
	stage   atomic.Pointer[stage.Simulated]
	// hosts has one for the connections to each node, by its address.
	hosts map[string]*bubble.Host
	stop  func()
}

func (r *run) openRegions() (err error) {
	r.home = &region{name: "home"}
	r.away = &region{name: "away"}
	r.log = r.logger()
	for i := range r.HomeNodes + r.AwayNodes {
		m := &machine{region: r.home}
		if i >= r.HomeNodes {
			m.region = r.away
		}
		r.machines = append(r.machines, m)
		m.region.machines = append(m.region.machines, m)
	}
	r.bubble, err = bubble.New(bubble.Options{Seed: r.seed, Nodes: len(r.machines), Second: r.AwayNodes, Settings: settings, Log: r.log,
		BeforeStart: r.startProcess, DurableLocks: true})
	if err != nil {
		return err
	}
	for _, g := range []*region{r.home, r.away} {
		g.operator = g.connect(r.bubble.NewHost("operator", nil))
	}
	return nil
}

func (r *run) closeRegions() {
	r.do(func() {
		for _, m := range r.machines {
			m.process.end()
		}
	})
	r.home.operator.Close()
	r.away.operator.Close()
	r.bubble.Close()
	time.Sleep(10 * time.Minute) // until the goroutines of the clients have ended
}

// do runs a function that may use the nodes.
func (r *run) do(f func()) { r.bubble.Do(func(*world.World) { f() }) }

func (r *run) startProcess(b *bubble.Bubble, n *world.Node) {
	m := r.machines[n.ID-1]
	m.Node = n
	p := &process{machine: m, hosts: map[string]*bubble.Host{}}
	for i := range r.machines {
		p.hosts[bubble.Address(i+1)] = b.NewHost(fmt.Sprint("mirror of ", n.ID), nil)
	}
	p.Runner = mirror.NewRunner(mirror.Node{ID: n.ID, Log: r.log.With("node", n.ID), Static: n.Config().Values, Image: p.image,
		Seed: bubble.Address(int(n.ID)), Dial: p.dial, SourceOptions: []kgo.Opt{kgo.Dialer(p.dial)}})
	ctx, stop := context.WithCancel(context.Background())
	p.stop = stop
	m.process = p
	n.Mirrors = p
	r.rewire()
	go p.Run(ctx)
}

// ImageChanged is called by the node's broker actor.
func (p *process) ImageChanged() {
	p.stage.Store(p.machine.Stage)
	p.Runner.ImageChanged()
	if onImage := p.machine.region.onImage; onImage != nil {
		onImage(p.machine)
	}
}

func (p *process) image() (img *image.Image) {
	if s := p.stage.Load(); s != nil {
		img, _ = s.Published(message.BrokerAt(s.Node())).(*image.Image)
	}
	return img
}

func (p *process) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if host := p.hosts[address]; host != nil {
		return host.Dial(ctx, network, address)
	}
	return nil, fmt.Errorf("there is no simulated node at %s", address)
}

func (p *process) end() {
	for _, host := range p.hosts {
		host.Kill()
	}
	p.stop()
}

// rewire has the connections of all mirrors follow the faults.
func (r *run) rewire() {
	for _, from := range r.machines {
		if from.process == nil {
			continue
		}
		for i, to := range r.machines {
			isCut := from != to && (from.isolated || to.isolated)
			if from.region != to.region {
				isCut = r.linkCuts+from.linkCuts+to.linkCuts > 0
			}
			host := from.process.hosts[bubble.Address(i+1)]
			host.SetPaused(from.Paused())
			host.SetCutOff(isCut)
		}
	}
}

func (g *region) addresses() (all []string) {
	for _, m := range g.machines {
		all = append(all, bubble.Address(int(m.ID)))
	}
	return all
}

func (g *region) connect(host *bubble.Host, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(g.addresses()...), kgo.Dialer(host.Dial), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.RetryBackoffFn(func(n int) time.Duration { return time.Duration(min(n, 5)) * 50 * time.Millisecond }))...)
	if err != nil {
		panic(err) // the options are valid
	}
	return client
}

// newestImage returns nil if no node has one.
func (g *region) newestImage() (newest *image.Image) {
	for _, m := range g.machines {
		if img := m.Image(); img != nil && (newest == nil || img.Index > newest.Index) {
			newest = img
		}
	}
	return newest
}

// await returns when a function that may use the nodes reports no problem.
func (r *run) await(what string, problem func() string) {
	r.insist(what, func(context.Context) (err error) {
		r.do(func() {
			if text := problem(); text != "" {
				err = errors.New(text)
			}
		})
		return err
	})
}

// awaitHealth returns when all nodes of a region serve, and all replicas are in sync.
func (r *run) awaitHealth(g *region) {
	r.await("the recovery of "+g.name, func() string {
		var nodes []*world.Node
		for _, m := range g.machines {
			if m.faulty {
				return fmt.Sprintf("node %d has a fault", m.ID)
			}
			nodes = append(nodes, m.Node)
		}
		return bubble.ProblemOf(nodes)
	})
}
