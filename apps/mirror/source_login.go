package mirror

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

// sourceLogin returns the options for a source's properties. The settings that bound them are
// read-only, so the right to create a mirror cannot widen them.
func (n *Node) sourceLogin(properties map[string]string) ([]kgo.Opt, error) {
	properties, err := n.unseal(properties)
	if err != nil {
		return nil, err
	}
	img := n.Image()
	if img == nil {
		return nil, errors.New("the node is stopping")
	}
	layers := img.Layers(n.ID, n.Static)
	return clientconfig.PortableOptions(properties, clientconfig.Bounds{
		Dirs:          layers.Strings("mirror.secret.dirs"),
		Variables:     layers.Strings("mirror.secret.variables"),
		Hosts:         layers.Strings("mirror.secret.hosts"),
		AWSIdentities: layers.Strings("mirror.aws.identities"),
		AWSHosts:      layers.Strings("mirror.aws.hosts"),
	})
}

// noteLogin has the partitions report a failed login. The conductor cannot, since each node has its
// own secrets. The caller holds the lock.
func (c *copier) noteLogin(err error) {
	if !clientconfig.LacksSecret(err) && !fault.LoginRefused(err) && !errors.Is(err, errSealed) {
		return
	}
	problem := fmt.Sprintf("node %d cannot log in to the source: %v", c.node.ID, err)
	for _, p := range c.partitions {
		if p.phase == fetching {
			p.problem = problem
		}
	}
}
