package nats

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/nats/leaving"
)

// An isolated node gives its clients the addresses of the others, and disconnects them. It sends no
// error, after which clients would close for good, and it goes on accepting connections.

const (
	// isolatedMember is in the greeting of a node without a lease, for the probes of the others.
	isolatedMember = `"troupe_isolated":true,`
	// probeTimeout is for the connection to another node, and again for its greeting.
	probeTimeout = time.Second
	// probePause is the time between two rounds of probes.
	probePause = time.Second
	// cutOffPause takes its place if no node was reached. No probe then delays the first departure.
	cutOffPause = 3 * time.Second
	// farewellPause lets a client read the addresses. A socket that is closed with unread input
	// resets the connection.
	farewellPause = 100 * time.Millisecond
	// leafIDs sets the ids of leaf nodes apart from those of gates.
	leafIDs = 1 << 63
)

func (d *door) isStale() bool {
	img := d.metadata.image()
	return img != nil && img.Stale
}

func (d *door) lacksPeers() bool { return d.metadata.image().LacksPeers(d.metadata.node, time.Now()) }

func (d *door) lacksController() bool {
	img := d.metadata.image()
	return img != nil && img.Leader == message.NoNode && !img.LeaseEnd.IsZero()
}

// greetingMembers returns what a new client learns besides the server's information. With access
// control it gets the other nodes at once, because its output stops when the lease ends.
func (d *door) greetingMembers(isWebSocket bool) string {
	members, isStale := d.security.info(), d.isStale()
	if isStale {
		members += isolatedMember
	}
	if isStale || d.security.Policy != nil {
		members += d.connectURLs(isWebSocket)
	}
	return members
}

// watchLease sends clients away whenever the node lacks its peers, until the door closes.
func (l *Listener) watchLease() {
	d := l.door
	ticker := time.NewTicker(recheckInterval)
	defer ticker.Stop()
	var plan leaving.Plan
	var found probeResult
	var loggedAt time.Time
	for {
		select {
		case <-d.closed:
			return
		case <-ticker.C:
		}
		if !d.lacksPeers() && !d.lacksController() {
			plan = leaving.Plan{}
			found = probeResult{}
			continue
		}
		if time.Now().After(found.validUntil) {
			found = d.probePeers()
		}
		// A node that reaches nobody has no election to wait for. Its clients leave before their
		// requests time out for the first time, so that their retries go to another node.
		isCutOff := found.reachesNobody && d.isStale()
		if !isCutOff && !d.lacksPeers() {
			continue
		}
		clients, disconnect := l.outsideClients()
		due := plan.Due(clients, found.outlook, time.Now())
		for _, c := range due {
			d.sentAway.Add(1)
			d.running.Go(disconnect[c.ID])
		}
		if len(due) > 0 && time.Since(loggedAt) > warningInterval {
			loggedAt = time.Now()
			d.log.Info("NATS clients sent to other nodes: this node has no lease, or a cut link", "clients", len(due))
		}
	}
}

// outsideClients returns the clients and leaf nodes, and by id the function that sends each away.
func (l *Listener) outsideClients() (clients []leaving.Client, disconnect map[uint64]func()) {
	disconnect = map[uint64]func(){}
	for _, g := range l.door.allGates() {
		if g.direct == nil && g.hasSpoken.Load() {
			clients = append(clients, leaving.Client{ID: g.id, Host: addressOf(g.RemoteAddr()).String()})
			disconnect[g.id] = g.sendAway
		}
	}
	if l.leaf == nil {
		return clients, disconnect
	}
	leaves, _ := l.leaf.readers.connections()
	for _, c := range leaves {
		if l.leaf.readers.isReader(c) {
			clients = append(clients, leaving.Client{ID: leafIDs | c.Cid, Host: c.IP})
			disconnect[leafIDs|c.Cid] = func() { l.leaf.readers.disconnect(c) }
		}
	}
	return clients, disconnect
}

// probeResult is what a round of probes has shown.
type probeResult struct {
	outlook leaving.Peer
	// reachesNobody is set if all other nodes have an address, and none could be reached there.
	reachesNobody bool
	validUntil    time.Time
}

// probePeers finds out whether the other nodes can have a majority.
func (d *door) probePeers() probeResult {
	others := d.bridge.addresses.others(d.metadata)
	peers := make([]leaving.Peer, len(others))
	var probes sync.WaitGroup
	for i, other := range others {
		if other.Plain != "" {
			probes.Go(func() { peers[i] = probe(other.Plain) })
		}
	}
	probes.Wait()
	reachesNobody, pause := len(others) > 0, cutOffPause
	for i, other := range others {
		if other.Plain == "" || peers[i] != leaving.Unknown {
			reachesNobody, pause = false, probePause
		}
	}
	return probeResult{leaving.Outlook(peers), reachesNobody, time.Now().Add(pause)}
}

// probe reads the greeting of another node, which comes before TLS and the login.
func probe(address string) leaving.Peer {
	conn, err := net.DialTimeout("tcp", address, probeTimeout)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return leaving.Down
	}
	if err != nil {
		return leaving.Unknown
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(probeTimeout)) // a closed socket fails in the read
	greeting, err := readLine(conn)
	if err != nil || bytes.Contains(greeting, []byte(isolatedMember)) {
		return leaving.Down
	}
	return leaving.Serving
}

// sendAway gives the client the other nodes' addresses between two messages, and disconnects it.
func (g *gate) sendAway() {
	defer g.Close()
	urls := g.door.connectURLs(g.isWebSocket)
	if urls == "" || !knownServer || g.door.security.Policy != nil {
		return
	}
	limit := time.AfterFunc(farewellTimeout, g.local.abort) // it ends a write that is blocked
	defer limit.Stop()
	g.local.writing.Lock()
	// Clients replace all information with this, and check by it what they publish meanwhile.
	_, _ = fmt.Fprintf(g.Conn, `INFO {%s%s"version":%q,"proto":1,"headers":true,"jetstream":true,"max_payload":%d}%s`,
		g.door.security.info(), urls, server.VERSION, message.NATSPayloadMax, lineEnd)
	g.local.writing.Unlock()
	sleep(g.open, farewellPause)
}
