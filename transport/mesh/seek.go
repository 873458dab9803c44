package mesh

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// A node never stops looking for a member of its cluster. The embedded server does: it gives up an
// address for good once that has led to itself or to a connected node, or if its name resolves to
// an address that this machine had at the start. Two nodes that get each other's addresses would
// both give up, and stay apart until one is restarted.
//
// So while a node is missing, the mesh asks each known address who listens there. If that is a
// member without a route, it gives the address to the server again.

const (
	// seekInterval is the pause between two searches. The server's own attempts are more frequent.
	seekInterval = 2 * time.Second
	// greetingTimeout and greetingBytesMax limit the first line from an address.
	greetingTimeout  = 2 * time.Second
	greetingBytesMax = 64 << 10
	// redialPause is the time after which an address is given to the server once more.
	redialPause = 20 * time.Second
	// redialsMax limits the URLs that are kept for one address. A URL is not removed sooner, because
	// the server closes the route that it has led to.
	redialsMax = 4
)

// seeker is the state of the search for missing nodes.
type seeker struct {
	mesh *Mesh
	// addresses has the last known address of each node that was connected.
	addresses map[message.NodeID]string
	// redialAt has the addresses at which the last search found a member without a route, and from
	// when on each may be given to the server.
	redialAt map[string]time.Time
}

// seekNodes looks for missing nodes until the mesh is closed.
func (m *Mesh) seekNodes() {
	s := seeker{mesh: m, addresses: map[message.NodeID]string{}}
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-time.After(seekInterval):
			s.search()
		}
	}
}

// search redials the addresses at which two searches in a row have found a member without a route.
func (s *seeker) search() {
	m, before := s.mesh, s.redialAt
	s.redialAt = map[string]time.Time{}
	for _, address := range s.candidates() {
		name := m.serverAt(address)
		if name == "" || name == m.opts.serverName() || m.hasRouteTo(name) {
			continue
		}
		at, seen := before[address]
		if seen && time.Now().After(at) {
			at = time.Now().Add(redialPause)
			if err := m.redial(address); err != nil {
				m.opts.Log.Warn("mesh: cannot dial a node again", "address", address, "err", err)
			}
		}
		s.redialAt[address] = at
	}
}

// candidates returns the addresses at which a missing node may be; none if no node is missing.
func (s *seeker) candidates() []string {
	m := s.mesh
	connected := m.Addresses()
	maps.Copy(s.addresses, connected)
	isMissing := func(p *peer) bool { return connected[p.node] == "" }
	if len(connected) > 0 && !slices.ContainsFunc(m.allPeers(), isMissing) {
		return nil
	}
	all := slices.AppendSeq(slices.Clone(m.opts.Join), maps.Values(s.addresses))
	slices.Sort(all)
	inUse := append(slices.Collect(maps.Values(connected)), m.opts.Advertise)
	return slices.DeleteFunc(slices.Compact(all), func(a string) bool { return slices.Contains(inUse, a) })
}

// serverAt returns the name of the server at an address; empty if none of this cluster answers.
func (m *Mesh) serverAt(address string) string {
	ctx, cancel := context.WithTimeout(m.ctx, greetingTimeout)
	defer cancel()
	conn, err := m.dial(ctx, address)
	if err != nil {
		return ""
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	// After an error, the line is no valid JSON.
	line, _ := bufio.NewReader(io.LimitReader(conn, greetingBytesMax)).ReadString('\n')
	var info struct {
		Cluster string `json:"cluster"`
		Name    string `json:"server_name"`
	}
	if json.Unmarshal([]byte(strings.TrimPrefix(line, "INFO ")), &info) != nil || info.Cluster != m.opts.Cluster {
		return ""
	}
	return info.Name
}

func (m *Mesh) hasRouteTo(serverName string) bool {
	z, err := m.server.Routez(nil)
	if err != nil {
		return false
	}
	for _, r := range z.Routes {
		if r.RemoteName == serverName {
			return true
		}
	}
	return false
}

// redial makes the server connect to an address, by a URL that it has not had before.
//
// The URL keeps the host's name, which TLS verifies. Its port begins with a zero: the server
// compares ports as text when it leaves out the addresses that it takes for its own.
func (m *Mesh) redial(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	route := m.opts.routeTo(net.JoinHostPort(host, "0"+port))
	route.Fragment = time.Now().Format(time.RFC3339Nano)
	m.reloading.Lock()
	defer m.reloading.Unlock()
	all := append(m.redials[address], route)
	m.redials[address] = all[max(0, len(all)-redialsMax):]
	return m.reloadServer(m.tls.Load())
}

// redialedRoutes returns the URLs that redial has added. The caller holds m.reloading.
func (m *Mesh) redialedRoutes() []*url.URL {
	return slices.Concat(slices.Collect(maps.Values(m.redials))...)
}
