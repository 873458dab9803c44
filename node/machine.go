package node

import (
	"context"
	"errors"
	"io"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// Machine replaces what a node otherwise takes from its machine, for nodes that run inside of a
// test. The zero Machine replaces nothing.
type Machine struct {
	// Disk has the data directory in place of Config.Data; nil: the operating system has it.
	Disk *Disk
	// Network connects the node with others of the same process; nil: Config.Cluster does.
	Network *Network
	// Store replaces the store that remote.storage.url names. The node closes it.
	Store objstore.Store
}

// Start is StartContext on this machine. A node with a Network must not have Config.Cluster.
func (m Machine) Start(ctx context.Context, c *Config, logs io.Writer) (*Node, error) {
	n := &Node{ctx: ctx, config: c, machine: m, failed: make(chan struct{}), actorsReady: make(chan struct{}),
		closed: make(chan struct{}), imageChanges: make(chan struct{}, 1)}
	n.openLog(logs)
	if err := n.start(); err != nil {
		return nil, withDamageRemedy(errors.Join(err, n.Close()))
	}
	go storeNames(n.stage, n.audit.Roster(), n.closed)
	n.output.Flush(StartLogTimeout)
	return n, nil
}

// Kill ends the node as the end of its process would. Clients lose their connections, other nodes
// lose this one, and nothing more is written. It needs a Machine with a Disk, from which the node
// can start again.
func (n *Node) Kill() error {
	if n.machine.Disk == nil {
		return errors.New("only a node whose Machine has a Disk can be killed")
	}
	if n.closing.Swap(true) {
		return nil
	}
	defer n.awaitLastLines()
	close(n.closed)
	n.disk.unmount()
	err := n.disconnect()
	n.closeStage()
	return errors.Join(err, n.closeRest())
}

// disconnect ends the connections to other nodes and to clients at once.
func (n *Node) disconnect() error {
	errs := []error{n.closePeers()}
	if n.schemaPort != nil {
		errs = append(errs, n.schemaPort.server.Abort())
	}
	for _, l := range n.listeners {
		errs = append(errs, l.Close())
	}
	if server := n.natsToClose(); server != nil {
		errs = append(errs, server.Close())
	}
	return errors.Join(errs...)
}

// FreeAddress returns a loopback address that nothing listens on. Outgoing connections do not take
// its port, so a node can have it again after a restart.
func FreeAddress() (string, error) {
	found, err := freeport.Find(1)
	if err != nil {
		return "", err
	}
	return found[0], nil
}

// inTest reports whether the node runs inside of a test, whose process is not the node's own.
func (m Machine) inTest() bool { return m != Machine{} }

// founders returns the proposal that the nodes of the machine's network have accepted; nil if there
// is no network.
func (m Machine) founders() *proposal {
	if m.Network == nil {
		return nil
	}
	return m.Network.founders
}

// directoryID returns the id of a new data directory.
func (m Machine) directoryID(node message.NodeID) message.TopicID {
	if m.Network == nil {
		return newDirectoryID()
	}
	return m.Network.directoryOf(node)
}
