package node

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// clusterInfo is a node's cluster and its connection to it.
type clusterInfo struct {
	Format
	// listen is the address of the mesh, never with port 0; empty if the node is alone.
	listen string
	// join are the addresses where other nodes may be.
	join   []string
	secret string
	// founderCount is the number of founders if the cluster is created during this start; otherwise
	// 0.
	founderCount int
}

// resolveCluster determines the node's cluster: the one in its directory, one that it creates with
// others, or one that it joins. It returns once that is known and written down.
func (n *Node) resolveCluster(files vfs.FS, f Format) (*clusterInfo, error) {
	s := &clusterInfo{Format: f, listen: n.config.Cluster.Listen, join: n.config.Cluster.Addresses()}
	if n.machine.Network != nil {
		return s, nil // likewise
	}
	if s.listen == "" {
		return s, refuseMemberAlone(f) // its cluster is created once the listeners are open
	}
	secret, err := n.clusterSecret(files)
	if err != nil {
		return nil, err
	}
	if f.Cluster == "" || f.Promised {
		err = n.refuseUnknownCluster(files, f)
		if err == nil {
			err = n.bootstrapCluster(s, files, secret)
		}
	} else {
		err = refuseOtherClusters(s, n.config.Cluster.TLS)
	}
	if err == nil {
		err = n.bootstrapQuorum(s, files)
	}
	s.secret = secret
	if secret == "" {
		s.secret = derivedSecret(s.Cluster)
		n.log.Debug("no cluster.secret given: nodes on loopback use one derived from the cluster id")
	}
	return s, err
}

// refuseMemberAlone refuses to start a member of a larger cluster without the settings to reach the
// others: it would wait for them for ever.
func refuseMemberAlone(f Format) error {
	if f.Founders == nil || len(f.Founders) == 1 && f.Founders[0] == f.Node {
		return nil
	}
	return fmt.Errorf("this node is of cluster %s with the nodes %d: say where it listens for them and where they are, with --cluster and --join", f.Cluster, f.Founders)
}

// refuseUnknownCluster refuses a directory with metadata whose cluster is not in the format file.
func (n *Node) refuseUnknownCluster(files vfs.FS, f Format) error {
	file, err := files.Open("metadata/snapshot")
	if errors.Is(err, fs.ErrNotExist) || f.Promised {
		return nil
	}
	if err == nil {
		err = errors.Join(file.Close(), errors.New("it does not name its cluster yet: start it once without --cluster"))
	}
	return directoryError(n.config.Data, err)
}

// refuseOtherClusters checks the addresses to join for members of another cluster, which the mesh
// would ignore.
func refuseOtherClusters(s *clusterInfo, secure *Credentials) error {
	found := make(chan error, len(s.join))
	for _, address := range s.join {
		go func() {
			one, err := probe(address, secure)
			if err == nil && one != nil && one.cluster != s.Cluster {
				err = otherClusterError(address, one.cluster, s.Cluster)
			} else if err == nil && one != nil && one.node == s.Node {
				err = duplicateNodeError(one.node, address)
			}
			found <- err
		}()
	}
	var errs []error
	for range s.join {
		errs = append(errs, <-found)
	}
	return errors.Join(errs...)
}

// bootstrapCluster creates a cluster with other nodes, or joins one.
func (n *Node) bootstrapCluster(s *clusterInfo, files vfs.FS, secret string) error {
	m := n.config.Cluster
	listener, err := net.Listen("tcp", m.Listen)
	if err != nil {
		return fmt.Errorf("cluster.listen=%s: %w: write HOST:PORT with an address of this machine that is free", m.Listen, err)
	}
	s.listen = listener.Addr().String()
	if m.TLS != nil {
		listener = tls.NewListener(listener, m.TLS.serverConfig())
	}
	address := m.Advertise
	if address == "" {
		address = s.listen
	}
	self := hello{Node: n.config.ID, Incarnation: rand.Text(), Directory: s.Directory, Address: address, Expect: m.founders(n.config.ID)}
	for _, v := range m.Voters {
		self.Founders = append(self.Founders, v.Node)
	}
	single := self.Expect == 0 && len(s.join) == 0
	if single {
		self.Expect = 1
	}
	if s.Promised {
		self.Proposal = &proposal{s.Cluster, s.Founders, s.Directories}
	}
	g := &bootstrapListener{singleFounder: single, log: n.log, listener: listener, tls: m.TLS, secret: secret,
		bootstrap: newBootstrap(self, n.config.draftClusterID()), addresses: without(s.join, address)}
	g.saveProposal = func(p *proposal) error {
		s.setProposal(p)
		return s.write(files)
	}
	if n.http != nil {
		g.onWait = func(what string) { n.http.Unready("starting: " + what) }
	}
	v, err := g.run(n.ctx)
	if err != nil {
		return err
	}
	if v.joins != "" {
		s.Cluster = v.joins
		s.Founders = []message.NodeID{g.bootstrap.runningMember.node}
	}
	s.join = g.addresses
	if s.Promised {
		return nil // written once the quorum is founded here too
	}
	return s.write(files)
}

// bootstrapQuorum creates the metadata quorum in this node's directory after all voters have
// accepted the proposal. It refuses the directory of a founder that has lost its metadata.
func (n *Node) bootstrapQuorum(s *clusterInfo, files vfs.FS) error {
	has, err := controller.IsBootstrapped(files)
	if err != nil {
		return directoryError(n.config.Data, err)
	}
	// An older format file does not have the ids of the founders' directories.
	old := s.Directory.IsZero() && (s.Founders == nil || slices.Contains(s.Founders, s.Node))
	switch {
	case has && !s.Promised, s.Directories == nil && !old:
		return nil
	case !has && !s.Promised && !old:
		return directoryError(n.config.Data, fmt.Errorf("it is a founder's of cluster %s, and its metadata is gone: restore it from a copy, or join the others with an empty --data", s.Cluster))
	}
	voters := []controller.Voter{{Node: s.Node, Directory: s.Directory}}
	if s.Founders != nil {
		voters = nil
	}
	for i, f := range s.Founders {
		v := controller.Voter{Node: f}
		if s.Directories != nil {
			v.Directory = s.Directories[i]
		}
		voters = append(voters, v)
	}
	if err := controller.Bootstrap(files, voters); err != nil {
		return directoryError(n.config.Data, err)
	}
	s.Promised = false
	s.founderCount = len(voters)
	return s.write(files)
}

func without(addresses []string, one string) []string {
	return slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return a == one })
}

// newClusterID returns a random id like Kafka's: 16 bytes as 22 characters.
func newClusterID() string { return idText(newDirectoryID()) }

// draftClusterID returns the id that the node proposes for a new cluster.
func (c *Config) draftClusterID() string { return cmp.Or(c.NewClusterID, newClusterID()) }

func newDirectoryID() (id message.TopicID) {
	_, _ = rand.Read(id[:]) // it never fails (crypto/rand)
	return id
}

func idText(id message.TopicID) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

func parseID(text string) (id message.TopicID, err error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err == nil && len(b) != len(id) {
		err = errors.New("an id has 22 letters")
	}
	copy(id[:], b)
	return id, err
}

// clusterSecret returns the secret from the setting or from the file. Unless the node listens on
// loopback there must be one: otherwise anyone who reaches the port could act as a broker.
func (n *Node) clusterSecret(files vfs.FS) (string, error) {
	m := n.config.Cluster
	if m.Secret != "" {
		return m.Secret, nil
	}
	content, err := readAll(files, secretFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", directoryError(n.config.Data, err)
	}
	secret := strings.TrimSpace(string(content))
	if secret == "" && !m.Loopback() {
		return "", fmt.Errorf("cluster.listen=%s can be reached from other machines: give all nodes the same cluster.secret (%s), or a file %s in their data directories",
			m.Listen, Variable("cluster.secret"), secretFile)
	}
	return secret, nil
}

// derivedSecret returns the secret of nodes that were given none. It keeps clusters on the same
// machine apart, and protects against nobody.
func derivedSecret(cluster string) string {
	sum := sha256.Sum256([]byte("troupe " + cluster))
	return hex.EncodeToString(sum[:])
}
