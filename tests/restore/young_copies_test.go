//go:build integration

package restore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// TestYoungCopiesOfAMajorityDoNotLeadOverTheSurvivor restores two nodes from copies that no stamp
// shows, because the survivor's stamps are of the same moment.
func TestYoungCopiesOfAMajorityDoNotLeadOverTheSurvivor(t *testing.T) {
	c := newCluster(t)
	killAll := func() {
		for _, b := range c.Nodes {
			b.Kill()
		}
	}
	c.produce()
	killAll()
	first, second, third := c.backUp(1), c.backUp(2), c.backUp(3)
	c.StartAll()
	c.produce()
	killAll()
	const stamps = "metadata/stamps" // a cluster has none in its first moments
	survivors := filepath.Join(c.Node(3).Data, stamps)
	if err := errors.Join(os.RemoveAll(survivors), os.Rename(filepath.Join(third, stamps), survivors)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	c.Node(1).Data = first
	c.Node(2).Data = second
	// The survivor's stamps no longer tell how far its metadata goes, so it is part of the majority.
	c.Node(3).Begin()
	c.Node(1).Begin()
	c.Node(3).AwaitReady()
	c.Node(1).AwaitReady()
	c.StartAll()
	c.wantRecords(200)
}
