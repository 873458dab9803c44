package node

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/snapshot"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// The file with the addresses at which the nodes were last seen, as a JSON object by node id.
const (
	peersFile   = "peers"
	peersFormat = 1
)

// peerAddresses are the mesh addresses of all nodes, this one included. A start tries them besides
// cluster.join, so that the nodes of any majority find each other.
type peerAddresses map[message.NodeID]string

// loadPeerAddresses reads the file. There are no addresses without it.
func loadPeerAddresses(files vfs.FS) (peerAddresses, error) {
	_, b, err := snapshot.Load(files, peersFile)
	if errors.Is(err, snapshot.ErrMissing) {
		return nil, nil
	}
	var all peerAddresses
	if err == nil {
		err = json.Unmarshal(b, &all)
	}
	return all, err
}

func (p peerAddresses) save(files vfs.FS) error {
	b, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return snapshot.Save(files, peersFile, peersFormat, b)
}

// isOfOtherSite reports whether the directory was copied to a place that has nothing in common with
// the stored addresses. The nodes there may still run, and a copy must not contact them.
func (p peerAddresses) isOfOtherSite(own string, configured []string) bool {
	stored := slices.Collect(maps.Values(p))
	return !slices.Contains(stored, own) && !slices.ContainsFunc(configured, func(a string) bool { return slices.Contains(stored, a) })
}

// appendTo returns the configured addresses, followed by those of other nodes that they lack.
func (p peerAddresses) appendTo(configured []string, own string) []string {
	all := slices.Clone(configured)
	for _, address := range slices.Sorted(maps.Values(p)) {
		if address != own && !slices.Contains(all, address) && checkDialable(address) == nil {
			all = append(all, address)
		}
	}
	return all
}
