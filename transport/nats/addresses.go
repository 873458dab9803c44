package nats

import (
	"cmp"
	"encoding/json"
	"maps"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// addressBook has the addresses at which the other nodes take clients. They are collected in
// advance, because a node that needs them cannot ask.
type addressBook struct {
	mu sync.Mutex
	// entries are by node.
	entries map[message.NodeID]*addressEntry
}

// addressEntry is for one start of a node. IsOpen is false until that node has answered.
type addressEntry struct {
	message.NATSAddressesFound
	incarnation message.TopicID
	// request is 0 if none is in flight.
	request stage.RequestID
	// askedAt is when the last one was sent. A node without a listener never answers.
	askedAt time.Time
}

// ask asks the nodes whose addresses are not known.
func (a *addressBook) ask(c stage.Context) {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	if img == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.entries, func(n message.NodeID, e *addressEntry) bool {
		b := img.Broker(n)
		return b == nil || b.Incarnation != e.incarnation
	})
	for b := range img.LiveBrokers() {
		if b.ID == c.Self().Node {
			continue
		}
		if a.entries[b.ID] == nil {
			a.entries[b.ID] = &addressEntry{incarnation: b.Incarnation}
		}
		if e := a.entries[b.ID]; !e.IsOpen && e.request == 0 && c.Now().Sub(e.askedAt).Abs() >= findPause {
			e.askedAt = c.Now()
			e.request = c.Ask(message.NATSAt(b.ID), &message.FindNATSAddresses{}, askTimeout)
		}
	}
}

// takeAnswer reports whether the actor's message answers one of these requests.
func (a *addressBook) takeAnswer(c stage.Context) bool {
	if c.Answers() == 0 {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, e := range a.entries {
		if e.request != c.Answers() {
			continue
		}
		e.request = 0
		if found, ok := c.Message().(*message.NATSAddressesFound); ok {
			e.NATSAddressesFound = *found
		}
		return true
	}
	return false
}

// others returns the addresses of each other unfenced node. Unknown ones are empty.
func (a *addressBook) others(m *metadata) (all []message.NATSAddressesFound) {
	img := m.image()
	if img == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for b := range img.LiveBrokers() {
		if b.ID != m.node {
			all = append(all, cmp.Or(a.entries[b.ID], &addressEntry{}).NATSAddressesFound)
		}
	}
	return all
}

// ownAddresses returns where clients reach this node. A port that is open on all interfaces gets
// the host by which the other nodes know this one.
func (l *Listener) ownAddresses() *message.NATSAddressesFound {
	own := &message.NATSAddressesFound{IsOpen: l.server.Load() != nil}
	if !own.IsOpen || l.opts.IsStandby {
		return own
	}
	address := func(configured string, port net.Listener) string {
		host, _, _ := net.SplitHostPort(configured) // the port was opened with it
		for _, one := range []string{host, l.opts.Cluster.Advertise, l.opts.Cluster.Host} {
			if one != "" && !net.ParseIP(one).IsUnspecified() {
				isLocal := one == host && isLoopback(one) && !isLoopback(l.opts.Cluster.Host)
				if isLocal { // on another machine it would lead to something else
					return ""
				}
				return net.JoinHostPort(one, strconv.Itoa(port.Addr().(*net.TCPAddr).Port))
			}
		}
		return ""
	}
	own.Plain = address(l.opts.Listen, l.door.plain)
	if l.door.webSocket != nil {
		own.WebSocket = address(l.opts.WebSocket.Listen, l.door.webSocket)
	}
	return own
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// connectURLs returns the member of INFO that names the other nodes; empty if none is known.
func (d *door) connectURLs(isWebSocket bool) string {
	var urls []string
	for _, other := range d.bridge.addresses.others(d.metadata) {
		address := other.Plain
		if isWebSocket {
			address = other.WebSocket
		}
		if address != "" {
			urls = append(urls, address)
		}
	}
	if len(urls) == 0 {
		return ""
	}
	list, _ := json.Marshal(urls) // strings cannot fail
	return `"connect_urls":` + string(list) + ","
}
