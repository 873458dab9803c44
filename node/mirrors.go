package node

import (
	"context"
	"log/slog"
	"net"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// mirrorPrincipal is the name of mirrors in the audit log.
const mirrorPrincipal = "Troupe:mirror"

// Mirrors runs a node's part of all mirrors: see Config.Mirrors.
type Mirrors interface {
	kafka.Mirrors
	// Run copies until its context ends.
	Run(context.Context)
	// ImageChanged is called after each change of the metadata. It does not block.
	ImageChanged()
}

// MirrorPort is what a node offers to its mirrors.
type MirrorPort struct {
	ID     message.NodeID
	Log    *slog.Logger
	Static setting.Values
	// ConfiguredUsers have their passwords in the configuration. HasSCRAM: a listener offers it.
	ConfiguredUsers []string
	HasSCRAM        bool
	// Files is the data directory. Store is the object store, or nil.
	Files vfs.FS
	Store logview.Store
	// LoginKeys returns the secrets that can have encrypted a login. With isForNew, it returns only
	// the secret for a new login, or none if the nodes share none.
	LoginKeys func(isForNew bool) ([]string, error)
	// Image returns the node's metadata; nil while it starts or stops.
	Image func() *image.Image
	// Seed is the address with which a client of Dial begins.
	Seed string
	// Dial returns a connection with all rights to the node that an address names.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

func (n *Node) openMirrors() {
	if n.config.Mirrors == nil {
		return
	}
	var store logview.Store
	if n.store != nil {
		store = n.store.limited
	}
	n.mirrors = n.config.Mirrors(MirrorPort{ID: n.config.ID, Log: n.log, Static: n.config.Values, Image: n.currentImage,
		ConfiguredUsers: n.config.configuredUsers, HasSCRAM: n.config.hasSCRAM,
		Files: n.files, Store: store, LoginKeys: (&loginKeys{node: n}).get,
		Seed: kafka.DirectAddress(n.config.ID),
		Dial: func(ctx context.Context, _, address string) (net.Conn, error) {
			return n.dialAsNode(ctx, mirrorPrincipal, address)
		}})
}

// runMirrors runs them until the node closes.
func (n *Node) runMirrors() {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-n.closed
		cancel()
	}()
	n.mirrors.Run(ctx)
}
