package node

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/objstore/s3"
	"github.com/troupe-broker/troupe/persistence/objstore/storeurl"
)

const (
	// storeStartTimeout is how long a start waits for the store before it goes on without.
	storeStartTimeout = 3 * time.Second
	// storeRetryInterval is the time between two checks of a store that has failed or refused.
	storeRetryInterval = 5 * time.Second
	// storeCloseTimeout is how long a shutdown waits for requests that cannot be canceled.
	storeCloseTimeout = time.Second
	// contestedRetries is how often a start gives another node of its cluster the time to finish a
	// claim that it has won.
	contestedRetries = 4
	// ownObjectsMax is how many objects a store without a claim is searched for.
	ownObjectsMax = 8
	// storeProblemsMax is how many refusals are logged until the store works again.
	storeProblemsMax = 16
)

// nodeStore is a node's object store.
type nodeStore struct {
	// url has no keys.
	url string
	// endpoint is empty for a directory.
	endpoint string
	raw      objstore.Store
	meter    *objstore.Meter
	guard    *objstore.Guard
	twins    *objstore.TwinGuard
	// start is nil until the node has registered.
	start atomic.Pointer[objstore.Start]
	// limited is what actors use. It also counts the calls that wait for the guard.
	limited *objstore.Meter
	// startFailure is why the store did not answer at the start.
	startFailure error
	// witness is from before the node has joined its cluster; nil if the store did not answer.
	witness *objstore.Witness
	// isCopy is the result of comparing it with the metadata; nil until then.
	isCopy atomic.Pointer[bool]
}

// readStore checks what it can of the object store's settings without a request.
func (c *Config) readStore(l setting.Layers) error {
	if err := storeurl.CheckEndpoint(l.Text(setting.RemoteURL), l.Text("remote.storage.endpoint")); err != nil {
		return fmt.Errorf("remote.storage.endpoint: %w", err)
	}
	if err := s3.CheckRegion(l.Text("remote.storage.region")); err != nil {
		return fmt.Errorf("remote.storage.region: %w", err)
	}
	if l.Text(setting.RemoteURL) == "" {
		return nil
	}
	location, err := storeurl.Parse(l.Text(setting.RemoteURL))
	if err != nil {
		return fmt.Errorf("%s: %w", setting.RemoteURL, err)
	}
	c.storeURL = location.String()
	return nil
}

// openStore opens the object store, if there is one. A wrong bucket, key or region stops the start
// before the node joins its cluster. A store that is down does not.
func (n *Node) openStore(l setting.Layers) error {
	s := &nodeStore{url: n.config.storeURL, raw: n.machine.Store}
	if s.url == "" {
		return nil
	}
	var err error
	if s.raw == nil {
		options := s3.Options{Endpoint: l.Text("remote.storage.endpoint"), Region: l.Text("remote.storage.region")}
		s.raw, err = storeurl.Open(s.url, storeurl.Options{S3: options, Create: true})
	}
	if err != nil {
		return s.startError(err)
	}
	if bucket, ok := s.raw.(storeurl.Served); ok {
		s.endpoint = bucket.Endpoint()
	}
	s.meter = objstore.NewMeter(s.raw, math.MaxInt)
	s.guard = objstore.NewGuard(s.meter, n.storeOwner)
	_, s.guard.IsMounted = s.raw.(*objstore.Directory)
	s.twins = &objstore.TwinGuard{Guard: s.guard, Self: s.start.Load, Registered: n.registeredIncarnation}
	s.limited = objstore.NewMeter(s.twins, storeOffloads(l))
	n.store = s
	witness := new(objstore.Witness)
	s.startFailure = n.awaitStore(func() error {
		_, err := objstore.ReadClaims(s.meter)
		if err == nil {
			*witness, err = objstore.ReadWitness(s.meter)
		}
		return err
	})
	if s.startFailure == nil {
		s.witness = witness
	}
	if objstore.IsMisconfigured(s.startFailure) {
		return s.startError(s.startFailure)
	}
	return nil
}

func (s *nodeStore) startError(err error) error {
	return fmt.Errorf("%s=%s: %w", setting.RemoteURL, s.url, err)
}

// awaitStore returns the result of requests, or an error if they take too long for a start.
func (n *Node) awaitStore(requests func() error) error {
	result := make(chan error, 1)
	go func() { result <- requests() }()
	select {
	case err := <-result:
		return err
	case <-time.After(storeStartTimeout):
		return fmt.Errorf("no answer within %s", storeStartTimeout)
	case <-n.ctx.Done():
		return startCanceled(n.ctx)
	}
}

// storeOwner returns the cluster, and some objects that its store must have.
func (n *Node) storeOwner() objstore.Owner {
	img := n.currentImage()
	if img == nil {
		return objstore.Owner{}
	}
	owner := objstore.Owner{Cluster: img.Cluster, Node: int(n.config.ID)}
	if n.store != nil && n.store.isCopy.Load() != nil {
		owner.Index = img.Index
		owner.IsCopy = *n.store.isCopy.Load()
	}
	for t := range img.StoredTopics() {
		for i := range t.Partitions {
			if tier := t.Partitions[i].Tier; tier.HasRecords() && len(owner.Objects) < ownObjectsMax {
				owner.Objects = append(owner.Objects, tier.Manifest.Object)
			}
		}
	}
	return owner
}

// claimStore stops the start if the store is another cluster's. It needs the metadata.
//
// A cluster that was taken over still starts, so that its newest records can be read. So does one
// that a restore may give the store to.
func (n *Node) claimStore() error {
	s := n.store
	if s == nil {
		if len(n.storeOwner().Objects) > 0 {
			n.log.Error("the cluster has records in an object store, and this node has none: start it with the remote.storage.url of the others")
		}
		return nil
	}
	n.compareWitness()
	n.beginTwinWatch()
	err := s.startFailure
	if err == nil {
		err = n.awaitStore(s.guard.CheckNow)
	}
	for try := 0; try < contestedRetries && errors.Is(err, objstore.ErrContested); try++ {
		time.Sleep(startCheckInterval << try)
		err = n.awaitStore(s.guard.Check)
	}
	if errors.Is(err, objstore.ErrForeign) && n.awaitStore(backupTiers{n}.checkTakeOver) == nil {
		n.log.Info("the object store is only read until troupe restore takes it over", "url", s.url)
		go n.watchStore([]error{err}, []error{err})
		return nil
	}
	if objstore.IsMisconfigured(err) || objstore.IsRefusal(err) && !errors.Is(err, objstore.ErrTakenOver) {
		return s.startError(err)
	}
	if err != nil {
		go n.watchStore([]error{err}, nil)
		return nil
	}
	_ = n.awaitStore(s.twins.Watch) // watchTwins repeats it
	go n.watchStore(nil, nil)
	return n.checkMovedStore()
}

// compareWitness finds out whether the cluster continues from an older copy of its metadata. A
// node's epoch is the index of its registration.
func (n *Node) compareWitness() {
	s, img := n.store, n.currentImage()
	self := img.Broker(n.config.ID)
	isCopy := s.witness != nil && self != nil && s.witness.Has(img.Cluster, self.Epoch)
	s.isCopy.Store(&isCopy)
	if isCopy {
		n.log.Warn("the metadata is older than the object store: no object is deleted", "url", s.url, "err", objstore.ErrCopied)
	}
}

// watchStore logs when the store stops and starts to work. It sends requests only while it does
// not. logged are the problems that the log has already.
func (n *Node) watchStore(problems, logged []error) {
	s := n.store
	for {
		if problems == nil && logged != nil {
			n.log.Info("the object store works again", "url", s.url)
			logged = nil
		}
		for _, problem := range problems {
			switch {
			case !isNewProblem(problem, logged):
				continue
			case objstore.IsRefusal(problem):
				n.log.Error("this cluster does not hold the object store: nothing is uploaded or deleted", "url", s.url, "err", problem)
			default:
				n.log.Warn("the object store fails: records stay on disk until it works again", "url", s.url, "err", problem)
			}
			logged = append(logged, problem)
		}
		select {
		case <-n.closed:
			return
		case <-time.After(storeRetryInterval):
		}
		problems = s.probe()
		if n.closing.Load() {
			return
		}
	}
}

// isNewProblem reports whether the log lacks a problem of the store. An outage gets one line,
// whatever its errors are. Each refusal gets its own, since it needs a remedy of its own.
func isNewProblem(problem error, logged []error) bool {
	switch {
	case objstore.IsRefusal(problem):
		return !slices.ContainsFunc(logged, objstore.IsRefusal)
	case objstore.IsPermanent(problem):
		return len(logged) < storeProblemsMax && !slices.ContainsFunc(logged, func(e error) bool { return e.Error() == problem.Error() })
	}
	return !slices.ContainsFunc(logged, func(e error) bool { return !objstore.IsPermanent(e) && !objstore.IsRefusal(e) })
}

// probe returns why the store does not work. It repeats the checks that nothing else would.
func (s *nodeStore) probe() []error {
	if status := s.guard.Status(); status.Marks == nil || status.IsCopied {
		if err := s.guard.Check(); err != nil {
			return []error{err}
		}
	}
	s.guard.Probe(s.meter)
	_, causes := s.meter.Usage().Failing()
	return causes
}

// closeStage closes the stage, which waits for offloaded work. Requests to a bucket are canceled.
// Those to a directory that hangs are left behind.
func (n *Node) closeStage() {
	if n.store != nil {
		_ = n.store.raw.Close() // it only cancels
	}
	if n.stage == nil {
		return
	}
	if n.store == nil {
		n.stage.Close()
		return
	}
	closed := make(chan struct{})
	go func() {
		n.stage.Close()
		close(closed)
	}()
	for {
		select {
		case <-closed:
			return
		case <-time.After(storeCloseTimeout):
			if n.store.limited.Usage().InFlight > 0 {
				return
			}
		}
	}
}
