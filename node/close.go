package node

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// closeTimeout is how long a clean shutdown waits for partitions and for the disk. Acknowledged
// records are on disk anyway: after a shorter shutdown the next start reads more.
const closeTimeout = 20 * time.Second

// Close stops the node. In this order it moves leadership to other nodes, closes the listeners, the
// partitions, the controller, the disk actor with everything it was sent, the stage, and last the
// mesh.
//
// It may be called after a failed start or a failure of the node, and then returns an error.
// If the disk hangs or the data directory is gone, it returns an error and leaves the rest to the
// end of the process.
func (n *Node) Close() error {
	again, began := n.closing.Swap(true), time.Now()
	if !again {
		close(n.closed)
	}
	// A failed start returns its error, and logs nothing here.
	logged := !again && (n.actorsSpawned || n.ctx.Err() != nil)
	if logged {
		n.log.Info("the broker stops", "why", n.stopReason())
	}
	if n.http != nil && !n.hasFailed() {
		n.http.Unready("stopping")
	}
	err := n.unlessDiskHangs(func() error { return n.closeParts(again) })
	if logged {
		n.log.Info("the broker has stopped", "took", time.Since(began).Round(time.Millisecond), "clean", err == nil)
	}
	n.awaitLastLines()
	return err
}

// closeParts does the work of Close. again is set if Close was called before.
func (n *Node) closeParts(again bool) error {
	if n.hasLostDirectory() {
		return n.abandonDirectory()
	}
	n.prepareShutdown()
	var errs []error
	if n.space.ReadOnly() {
		errs = append(errs, errors.New(readOnlyText))
	}
	if n.schemaPort != nil {
		errs = append(errs, n.schemaPort.server.Close())
	}
	for _, d := range n.listeners {
		errs = append(errs, d.Close())
	}
	if server := n.natsToClose(); server != nil {
		if n.actorsSpawned {
			closeStreams(n.stage)
		}
		errs = append(errs, server.Close())
	}
	if n.actorsSpawned {
		errs = append(errs, Rest(n.stage))
	}
	n.closeStage()
	if !n.actorsSpawned && !again {
		close(n.actorsReady) // nothing is spawned any more
	}
	errs = append(errs, n.closePeers(), n.closeRest())
	return errors.Join(errs...)
}

// closeRest closes what does not depend on the actors, and releases the data directory.
func (n *Node) closeRest() error {
	var errs []error
	if n.http != nil {
		errs = append(errs, n.http.Close())
	}
	if n.traces != nil {
		n.traces.Close(n.log)
	}
	n.clientMetrics.close()
	if n.lock != nil {
		errs = append(errs, n.lock.Close())
	}
	n.flushLog()
	return errors.Join(errs...)
}

// prepareShutdownTimeout is how long the controller may take to move leadership off this node.
// After that the node stops all the same, and the others elect leaders when its session expires.
const prepareShutdownTimeout = 3 * time.Second

// prepareShutdown moves leadership to other nodes while the listeners are still open, so that
// clients can follow before their connections close.
func (n *Node) prepareShutdown() {
	if !n.actorsSpawned || n.peers == nil || n.hasFailed() || len(n.peers.Peers()) == 0 || !n.config.Layers().Bool("controlled.shutdown.enable") {
		return
	}
	answer := make(chan any, 1)
	n.stage.Ask(message.BrokerAt(n.config.ID), &message.PrepareShutdown{}, prepareShutdownTimeout, func(a any) { answer <- a })
	for {
		select {
		case a := <-answer:
			if _, relieved := a.(*message.ShutdownPrepared); !relieved {
				n.log.Warn("leadership not moved to other nodes: stopping without it", "waited", prepareShutdownTimeout)
			}
			return
		case <-time.After(peerCheckInterval):
			if !n.canHandOver() {
				return
			}
		}
	}
}

// canHandOver reports whether enough nodes are left to move leadership: another node to lead, and a
// majority of the voters to decide it. The last nodes of a cluster that stops lack them.
func (n *Node) canHandOver() bool {
	if len(n.peers.Peers()) == 0 {
		return false
	}
	d, ok := ask(n.stage, message.ControllerAt(n.config.ID), &message.DescribeQuorum{}, describeQuorumTimeout).(*message.QuorumDescribed)
	return !ok || describeMissing(d.Voters, append(n.peers.Peers(), n.config.ID), false) == ""
}

// peerCheckInterval is the time between two checks whether enough nodes are left.
const peerCheckInterval = 50 * time.Millisecond

// Rest stops a stage's actors before it is closed. Every partition closes its log, the controller
// its own, and then the disk actor makes durable whatever it was sent.
func Rest(s stage.Stage) error {
	img, _ := s.Published(message.BrokerAt(s.Node())).(*image.Image)
	s.Stop(message.BrokerAt(s.Node()))
	// The broker actor saves the watermarks from the partitions' views, so it has to end first.
	ask(s, message.BrokerAt(s.Node()), &message.AwaitServing{}, closeTimeout)
	stopPartitions(s, img)
	s.Stop(message.ControllerAt(s.Node()))
	// The answer is Down once the controller has closed its log.
	ask(s, message.ControllerAt(s.Node()), &message.DescribeQuorum{}, closeTimeout)
	answer := ask(s, message.DiskAt(s.Node()), &message.CloseDisk{}, closeTimeout)
	if done, ok := answer.(*message.DiskClosed); ok {
		if done.Err != nil {
			return fmt.Errorf("data directory not closed cleanly: %w", done.Err)
		}
		return nil
	}
	return errors.New("the disk actor did not finish in time: the next start takes a little longer")
}

// closeStreamsTimeout limits how long streams store the state of their consumers. Afterwards some
// messages are delivered again.
const closeStreamsTimeout = 2 * time.Second

// closeStreams has all streams of the node store the state of their consumers.
func closeStreams(s stage.Stage) {
	img, _ := s.Published(message.BrokerAt(s.Node())).(*image.Image)
	if img == nil {
		return
	}
	var closed sync.WaitGroup
	for t := range img.Topics() {
		if !config.IsStream(img.Config(message.ResourceTopic, t.Name)) {
			continue
		}
		for i := range t.Partitions {
			if t.Partitions[i].IsLeader(s.Node()) {
				closed.Add(1)
				s.Ask(message.StreamAt(s.Node(), t.PartitionID(int32(i))), &message.CloseStream{}, closeStreamsTimeout, func(any) { closed.Done() })
			}
		}
	}
	closed.Wait()
}

// stopPartitions returns when every replica of the node has stopped: a request after Stop is
// answered with Down.
func stopPartitions(s stage.Stage, img *image.Image) {
	if img == nil {
		return
	}
	var gone sync.WaitGroup
	for t := range img.StoredTopics() {
		for i := range t.Partitions {
			if !t.Partitions[i].IsReplica(s.Node()) {
				continue
			}
			at := message.PartitionAt(s.Node(), t.PartitionID(int32(i)))
			gone.Add(1)
			s.Stop(at)
			s.Ask(at, &message.DescribeProducers{}, closeTimeout, func(any) { gone.Done() })
		}
	}
	gone.Wait()
}

// ask sends a request and returns its answer.
func ask(s stage.Stage, to message.Address, msg any, patience time.Duration) any {
	answer := make(chan any, 1)
	s.Ask(to, msg, patience, func(a any) { answer <- a })
	return <-answer
}
