package node

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/transport/mesh"
)

// votersMax is the maximum number of voters on the metadata. All other nodes are learners.
const votersMax = 5

// Cluster configures the connections to other nodes. The zero value is a node that is alone.
type Cluster struct {
	// Listen is the "host:port" for other nodes. Port 0 is a free one. If it is empty, there are no
	// other nodes.
	Listen string
	// Advertise is the "host:port" that other nodes are given; empty for that of Listen.
	Advertise string
	// Join are the "host:port" of nodes that may exist.
	Join []string
	// Secret authenticates members; empty if it is not given here.
	Secret string
	// Expect is the number of new nodes that found the cluster together; 0 if it is not given.
	Expect int
	// Voters are the nodes that found the cluster, by ascending id; nil if they are not given.
	Voters []Voter
	// Bulk is the listener for records from other nodes.
	Bulk mesh.BulkOptions
	// TLS authenticates nodes in addition to the secret; nil for plain TCP.
	TLS *Credentials
}

// Voter is a founder of the cluster.
type Voter struct {
	Node message.NodeID
	// Address is the "host:port" of its mesh.
	Address string
}

// readCluster reads the settings about other nodes, Troupe's own or Kafka's. Without an address to
// listen on there are no other nodes, and settings that need them are refused.
func (c *Config) readCluster(l setting.Layers) (err error) {
	m := &c.Cluster
	m.Listen = l.Text("cluster.listen")
	m.Advertise = l.Text("cluster.advertise")
	// Space around it is ignored, as in the file, where a newline ends the last line.
	m.Secret = strings.TrimSpace(l.Text("cluster.secret"))
	m.Bulk = mesh.BulkOptions{Listen: l.Text("cluster.bulk.listen"), Advertise: l.Text("cluster.bulk.advertise")}
	m.Expect = int(l.Number("bootstrap.expect"))
	for _, one := range l.Strings("cluster.join") {
		m.Join = append(m.Join, strings.TrimPrefix(one, "nats://"))
	}
	adopted, err := c.adoptQuorum(l)
	switch {
	case err != nil:
		return err
	case !adopted:
		c.noteControllerListeners(l)
	}
	if m.Listen == "" {
		return c.refuseWithoutListener(l)
	}
	m.Voters, err = parseVoters(l.Strings("controller.quorum.voters"))
	if err != nil {
		return err
	}
	m.TLS, err = clusterTLS(l, cmp.Or(m.Bulk.Advertise, m.Advertise, m.Bulk.Listen, m.Listen))
	if err != nil {
		return err
	}
	return m.check()
}

// refuseWithoutListener refuses settings that have no meaning for a node without a listener for
// others.
func (c *Config) refuseWithoutListener(l setting.Layers) error {
	for _, name := range []string{"cluster.advertise", "cluster.bulk.listen", "cluster.bulk.advertise", "cluster.join", "bootstrap.expect", tlsCertificate, tlsKey, tlsAuthority} {
		if v, given := c.Values.Get(name); given && v != "" && v != "0" {
			return fmt.Errorf("%s=%s: say where this node listens for others too, as in --cluster 127.0.0.1:6222", name, v)
		}
	}
	c.Cluster = Cluster{}
	return nil
}

func (m *Cluster) check() error {
	for _, one := range []struct{ name, address string }{{"cluster.listen", m.Listen}, {"cluster.advertise", m.Advertise},
		{"cluster.bulk.listen", m.Bulk.Listen}, {"cluster.bulk.advertise", m.Bulk.Advertise}} {
		if _, _, err := splitHostPort(one.address); one.address != "" && err != nil {
			return fmt.Errorf("%s=%s: %w", one.name, one.address, err)
		}
	}
	for _, address := range m.Join {
		if err := checkDialable(address); err != nil {
			return fmt.Errorf("cluster.join=%s: %w", address, err)
		}
	}
	if err := checkAdvertised("cluster.listen", m.Listen, "cluster.advertise", m.Advertise); err != nil {
		return err
	}
	if m.Bulk.Listen != "" || m.Bulk.Advertise != "" {
		if err := checkAdvertised("cluster.bulk.listen", m.Bulk.Listen, "cluster.bulk.advertise", cmp.Or(m.Bulk.Advertise, m.Advertise)); err != nil {
			return err
		}
	}
	if m.Voters != nil && m.Expect != 0 && m.Expect != len(m.Voters) {
		return fmt.Errorf("bootstrap.expect=%d, and controller.quorum.voters names %d nodes: leave one of the two out", m.Expect, len(m.Voters))
	}
	return nil
}

// Addresses returns where other nodes may be, each address once.
func (m *Cluster) Addresses() []string {
	all := slices.Clone(m.Join)
	for _, v := range m.Voters {
		if !slices.Contains(all, v.Address) {
			all = append(all, v.Address)
		}
	}
	return all
}

// founders returns how many nodes found the cluster; 0 if this one joins a cluster, or is alone.
func (m *Cluster) founders(self message.NodeID) int {
	if m.Voters == nil {
		return m.Expect
	}
	if slices.ContainsFunc(m.Voters, func(v Voter) bool { return v.Node == self }) {
		return len(m.Voters)
	}
	return 0
}

// Loopback reports whether only this machine can reach the address.
func (m *Cluster) Loopback() bool {
	host, _, err := splitHostPort(m.Listen)
	return err == nil && isLoopback(host)
}

// parseVoters parses ID@HOST:PORT, as Kafka writes it.
func parseVoters(elements []string) ([]Voter, error) {
	var all []Voter
	for _, e := range elements {
		id, address, _ := strings.Cut(e, "@")
		n, err := strconv.ParseInt(id, 10, 32)
		if err != nil || n < 0 || checkDialable(address) != nil {
			return nil, fmt.Errorf("controller.quorum.voters: %q is not like ID@HOST:PORT, as in 1@127.0.0.1:6222", e)
		}
		if slices.ContainsFunc(all, func(v Voter) bool { return v.Node == message.NodeID(n) }) {
			return nil, fmt.Errorf("controller.quorum.voters names node %d twice", n)
		}
		all = append(all, Voter{message.NodeID(n), address})
	}
	if len(all) > votersMax {
		return nil, fmt.Errorf("controller.quorum.voters names %d nodes: name %d at most, the others join them", len(all), votersMax)
	}
	slices.SortFunc(all, func(a, b Voter) int { return int(a.Node) - int(b.Node) })
	return all, nil
}

func splitHostPort(address string) (host string, port uint16, err error) {
	host, text, err := net.SplitHostPort(address)
	n, wrong := strconv.ParseUint(text, 10, 16)
	if err != nil || wrong != nil {
		return "", 0, fmt.Errorf("write HOST:PORT, as in 127.0.0.1:6222")
	}
	return host, uint16(n), nil
}

// checkAdvertised refuses a listener whose address other nodes cannot use.
func checkAdvertised(listens, listen, advertises, advertise string) error {
	if advertise != "" {
		if err := checkDialable(advertise); err != nil {
			return fmt.Errorf("%s=%s: %w", advertises, advertise, err)
		}
	} else if host, _, _ := splitHostPort(listen); unspecified(host) {
		return fmt.Errorf("%s=%s is every address of this machine: say in %s which one others shall use", listens, listen, advertises)
	}
	return nil
}

// checkDialable refuses an address to which nobody can connect.
func checkDialable(address string) error {
	host, port, err := splitHostPort(address)
	if err == nil && (unspecified(host) || port == 0) {
		err = fmt.Errorf("nobody can connect to that: name a host and a port")
	}
	return err
}

func unspecified(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}
