package mirror

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// Node is what a Runner needs of its node.
type Node struct {
	ID     message.NodeID
	Log    *slog.Logger
	Static setting.Values
	// ConfiguredUsers have their passwords in the configuration. HasSCRAM: a listener offers it.
	ConfiguredUsers []string
	HasSCRAM        bool
	// Files is the data directory. Store is the object store, or nil.
	Files vfs.FS
	Store logview.Store
	// LoginKeys is node.MirrorPort.LoginKeys; nil: there are none.
	LoginKeys func(isForNew bool) ([]string, error)
	// Image returns the node's metadata, or nil.
	Image func() *image.Image
	// Seed and Dial lead to the nodes of this cluster, with all rights.
	Seed string
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// SourceOptions are added to those of the clients of a source.
	SourceOptions []kgo.Opt

	handover *handover
}

// Runner runs a node's part of all mirrors. Without a mirror it has no connection.
type Runner struct {
	node    *Node
	changed chan struct{}
	jobs    jobs
	cuts    cutService

	mu      sync.Mutex
	mirrors map[string]*running
}

// running is a mirror on this node.
type running struct {
	definition *definition
	copier     *copier
	stopCopier func()
	// conductor is nil unless the node leads the metadata quorum.
	conductor     *conductor
	stopConductor func()
}

// NewRunner returns a Runner, which begins with Run.
func NewRunner(node Node) *Runner {
	node.handover = &handover{}
	node.Image = keepingLast(node.Image)
	r := &Runner{node: &node, changed: make(chan struct{}, 1), mirrors: map[string]*running{}}
	r.jobs.run = r.runJob
	r.cuts.node = r.node
	return r
}

// keepingLast returns a function whose result is nil only before the first image. A node that
// stops withdraws its metadata while the parts of its mirrors still run.
func keepingLast(current func() *image.Image) func() *image.Image {
	var last atomic.Pointer[image.Image]
	return func() *image.Image {
		if img := current(); img != nil {
			last.Store(img)
			return img
		}
		return last.Load()
	}
}

// ImageChanged is called after each change of the metadata.
func (r *Runner) ImageChanged() { delay.Wake(r.changed) }

// Run follows the metadata until the context ends.
func (r *Runner) Run(ctx context.Context) {
	r.cuts.open(ctx)
	for ctx.Err() == nil {
		if img := r.node.Image(); img != nil {
			r.follow(ctx, img)
		}
		select {
		case <-r.changed:
		case <-ctx.Done():
		}
	}
	r.follow(ctx, image.Empty())
}

// follow starts and stops the parts of each mirror.
func (r *Runner) follow(ctx context.Context, img *image.Image) {
	r.mu.Lock()
	defer r.mu.Unlock()
	leads := img.Leader == r.node.ID
	r.jobs.allow(ctx, leads)
	for name, one := range r.mirrors {
		isCurrent := one.definition.describes(img.Mirror(name))
		if one.conductor != nil && (!isCurrent || !leads) {
			one.stopConductor()
			one.conductor = nil
		}
		if !isCurrent {
			one.stopCopier()
			delete(r.mirrors, name)
		}
	}
	for m := range img.Mirrors() {
		one := r.mirrors[m.Name]
		if one == nil {
			one = &running{definition: definitionOf(m)}
			one.copier = newCopier(r.node, one.definition)
			one.stopCopier = start(ctx, one.copier.run)
			r.mirrors[m.Name] = one
		}
		if one.conductor == nil && leads {
			one.conductor = newConductor(r.node, one.definition)
			one.stopConductor = start(ctx, one.conductor.run)
		}
		delay.Wake(one.copier.wake)
	}
}

// start runs work until the result is called.
func start(ctx context.Context, work func(context.Context)) (stop func()) {
	ctx, stop = context.WithCancel(ctx)
	go work(ctx)
	return stop
}

// parts returns those of a mirror as the metadata has it; nil for one that does not run.
func (r *Runner) parts(m *image.Mirror) (*copier, *conductor) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m == nil || r.mirrors[m.Name] == nil || !r.mirrors[m.Name].definition.describes(m) {
		return nil, nil
	}
	return r.mirrors[m.Name].copier, r.mirrors[m.Name].conductor
}

// Progress implements kafka.Mirrors.
func (r *Runner) Progress(q mirroring.ProgressQuery) []mirroring.Progress {
	if c, _ := r.parts(r.node.Image().Mirror(q.Mirror)); c != nil {
		return c.progress(q.Commits)
	}
	return nil
}

// TakeBatches implements kafka.Mirrors.
func (r *Runner) TakeBatches(ticket string) [][]byte { return r.node.handover.take(ticket) }

// Status implements kafka.Mirrors.
func (r *Runner) Status(name string) (all []protocol.MirrorStatus) {
	img := r.node.Image()
	if img == nil {
		return nil
	}
	for m := range img.Mirrors() {
		if name != "" && m.Name != name {
			continue
		}
		if _, c := r.parts(m); c != nil {
			all = append(all, c.watcher.status(img, m))
		} else {
			all = append(all, statusFromMetadata(img, m, definitionOf(m)))
		}
	}
	return all
}

// Job implements kafka.Mirrors.
func (r *Runner) Job(job *protocol.MirrorJob) protocol.MirrorJobState { return r.jobs.poll(job) }

// Cut implements kafka.Mirrors.
func (r *Runner) Cut() (*mirroring.Cut, error) { return r.cuts.last() }

// imageWait is how long a change that is committed may take to reach the node's image.
const imageWait = 5 * time.Second

var errImageBehind = errors.New("the metadata of this node is behind")

// await returns once a condition holds that is about to.
func await(ctx context.Context, holds func() bool) error {
	for began := time.Now(); !holds(); {
		if time.Since(began) > imageWait {
			return errImageBehind
		}
		if !delay.For(ctx, 2*time.Millisecond) {
			return ctx.Err()
		}
	}
	return nil
}

// repeat calls a step until the context ends, with a pause after each. The pause is longer after a
// slow step, and ends early when wake has an element.
func repeat(ctx context.Context, pause time.Duration, wake <-chan struct{}, step func(context.Context)) {
	for ctx.Err() == nil {
		began := time.Now()
		step(ctx)
		took := time.Since(began)
		rest := time.NewTimer(max(pause, min(4*took, 4*pause)))
		delay.For(ctx, min(took, pause/10)) // however often it is woken
		select {
		case <-rest.C:
		case <-wake:
		case <-ctx.Done():
		}
		rest.Stop()
	}
}
