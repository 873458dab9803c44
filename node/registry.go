package node

import (
	"context"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/registry/catalogview"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/transport/http"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/login"
	"github.com/troupe-broker/troupe/transport/registry"
)

// registryPort is the port of the schema registry.
type registryPort struct {
	server *http.ClientServer
	port   *registry.Port
	store  registry.Store
}

const (
	// registryConnectionsMax and registryRequestsMax hold if the node has descriptors and memory for
	// them.
	registryConnectionsMax = 4096
	registryRequestsMax    = 1024
	// registryConnectionMemory is the part of the memory limit that allows one connection. It takes
	// about a tenth of that at most.
	registryConnectionMemory = 1 << 20
	// catalogRetryInterval is the pause between two attempts to load the catalog at the start.
	catalogRetryInterval = time.Second
)

// openRegistry opens the port of the schema registry, if there is one. sockets is the size of the
// budget of descriptors.
func (n *Node) openRegistry(quotas *kafka.ClientQuotas, budget http.Descriptors, sockets int) error {
	l, listener := n.config.Layers(), n.config.otherPorts.registry
	if listener.Address == "" {
		return nil
	}
	limit := memory.Limit()
	security := n.portSecurity(listener)
	security.Connections = max(int(min(registryConnectionsMax, int64(sockets/2), limit/registryConnectionMemory)), 8)
	server, err := http.ListenForClients(http.ClientOptions{Name: listener.Name, Setting: "registry.listener", Flag: "--registry",
		Address: listener.Address, Security: security, Descriptors: budget,
		ReadTimeout: registry.ReadTimeout, WriteTimeout: registry.WriteTimeout, Log: n.log})
	if err != nil {
		return err
	}
	store := registry.NewStore(n.stage)
	n.schemaPort = &registryPort{server: server, store: store, port: registry.NewPort(withDirect(registry.PortOptions{
		Routes: registry.Options{Store: store,
			Topics:    registry.StageTopics{Stage: n.stage, Static: n.config.Values},
			Rules:     subjects.Rules{Parser: n.schemas, BytesMax: l.Share(shares.Schemas, limit)},
			ClusterID: n.clusterID, Version: Version()},
		Login:       login.NewPort(listener.realm(), n.currentImage, n.audit).LogIn,
		Challenges:  listener.realm().Challenges(),
		LocalNames:  listener.Protocol == "PLAINTEXT" && onlyLocal(listener.Address),
		Policy:      access.NewPolicy(l),
		Image:       n.currentImage,
		Audit:       n.audit,
		Quotas:      portQuotas{n, quotas},
		Hold:        server.Hold,
		RequestsMax: min(registryRequestsMax, security.Connections*3/4),
		MemoryBytes: shares.RegistryBodies.Of(limit),
		Log:         n.log,
	}))}
	n.memory.add(n.registryUses)
	return nil
}

// registryUses returns how full the registry's shares of memory are.
func (n *Node) registryUses() []shares.Use {
	schemas := shares.Use{Share: shares.Schemas, BytesMax: n.config.Layers().Share(shares.Schemas, memory.Limit())}
	if v := catalogview.Of(n.stage, n.config.ID); v != nil {
		schemas.Bytes = int64(v.Catalog.Bytes())
	}
	return []shares.Use{schemas, n.schemaPort.port.MemoryUse()}
}

// serveRegistry begins to serve, and loads the catalog so that the first client need not wait.
func (n *Node) serveRegistry() {
	p := n.schemaPort
	if p == nil {
		return
	}
	p.server.Serve(p.port)
	n.log.Info("the schema registry serves", "address", n.Registry(), "protocol", n.config.otherPorts.registry.Protocol)
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-n.closed
		cancel()
	}()
	go p.loadCatalog(ctx)
}

// loadCatalog tries until it succeeds. Clients get the cause of a failure.
func (p *registryPort) loadCatalog(ctx context.Context) {
	for {
		if _, err := p.store.Current(ctx); err == nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(catalogRetryInterval):
		}
	}
}

func (n *Node) clusterID() string {
	if img := n.currentImage(); img != nil {
		return img.Cluster
	}
	return ""
}

// Registry returns the address of the schema registry. There must be one: see registry.listener.
func (n *Node) Registry() string { return n.schemaPort.server.Address() }
