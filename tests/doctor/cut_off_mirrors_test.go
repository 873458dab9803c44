//go:build integration

package doctor

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/admin"
)

func TestAMirrorIsCreatedThroughANodeThatIsCutOff(t *testing.T) {
	inOwnNetwork(t, func() {
		source, _ := startCluster(t, 1)
		c, o := startCluster(t, 3)
		o.run("topic", "create", "orders", "--partitions", "3")
		o.flags = []string{"-b", c.Node(3).Addr}
		block(t, awaitLink(t, c.Node(1), "bulk", 3, 1))
		awaitLink(t, c.Node(1), "bulk", 3, 0)
		o.await(admin.FindingNodeCutOff)
		o.run("mirror", "create", "west", "--from", source.Node(1).Addr)
		if out, _ := o.try("mirror", "list"); !strings.Contains(out, "west") {
			t.Errorf("the list lacks the mirror: %s", out)
		}
	})
}
