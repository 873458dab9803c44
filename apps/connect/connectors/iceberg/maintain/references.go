package maintain

import (
	"path"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

// references counts the users of manifest lists, of manifests, and of the sink's files in them.
type references struct {
	// lists and manifests are by location. files is by name, which is unique among the sink's
	// files and the same however a location is spelled.
	lists, manifests, files map[string]*node
	// expired has the times at which lists were first missing from the table.
	expired map[string]time.Time
	// updatedMS is the time of the newest metadata that was seen.
	updatedMS int64
}

// node is a file that is in use.
type node struct {
	location string
	users    int
	// manifests are those of a list. files has the sink's files in a manifest, and the list or
	// manifest itself if it is one of them.
	manifests, files []*node
}

func newReferences() references {
	return references{lists: map[string]*node{}, manifests: map[string]*node{}, files: map[string]*node{},
		expired: map[string]time.Time{}}
}

func (r *references) isUsed(location string) bool { return r.files[path.Base(location)] != nil }

func (r *references) newNode(location string, own []string) *node {
	n := &node{location: location, files: make([]*node, len(own))}
	for i, location := range own {
		name := path.Base(location)
		if r.files[name] == nil {
			r.files[name] = &node{location: location}
		}
		n.files[i] = r.files[name]
		n.files[i].users++
	}
	return n
}

func (r *references) addManifest(location string, own []string) {
	r.manifests[location] = r.newNode(location, own)
}

// addList adds a list whose manifests have been added.
func (r *references) addList(location string, own []string, manifests []spec.ManifestFile) {
	list := r.newNode(location, own)
	for _, m := range manifests {
		r.manifests[m.Path].users++
		list.manifests = append(list.manifests, r.manifests[m.Path])
	}
	r.lists[location] = list
}

// release forgets the lists that have been missing from the table for a grace period, and returns
// the files that nothing uses any more. ok is false if the metadata proves nothing: it is stale,
// the catalog has left out snapshots, or a list has not been added.
func (r *references) release(m *spec.Metadata, now time.Time, grace time.Duration) (unused []string, ok bool) {
	ids, isLive := map[int64]bool{}, map[string]bool{}
	ok = m.LastUpdatedMS >= r.updatedMS && len(m.Snapshots) > 0
	for _, s := range m.Snapshots {
		ids[s.ID] = true
		isLive[s.ManifestList] = true
		delete(r.expired, s.ManifestList)
		ok = ok && r.lists[s.ManifestList] != nil
	}
	for _, e := range m.SnapshotLog {
		ok = ok && ids[e.SnapshotID]
	}
	if !ok {
		return nil, false
	}
	r.updatedMS = m.LastUpdatedMS
	for location, list := range r.lists {
		if isLive[location] {
			continue
		}
		if r.expired[location].IsZero() {
			r.expired[location] = now
		}
		if now.Sub(r.expired[location]) >= grace {
			delete(r.expired, location)
			delete(r.lists, location)
			unused = r.drop(list, unused)
		}
	}
	for location, manifest := range r.manifests {
		if manifest.users == 0 {
			delete(r.manifests, location)
			unused = r.drop(manifest, unused)
		}
	}
	return unused, true
}

func (r *references) drop(n *node, unused []string) []string {
	for _, m := range n.manifests {
		m.users--
	}
	for _, f := range n.files {
		f.users--
		if f.users == 0 {
			delete(r.files, path.Base(f.location))
			unused = append(unused, f.location)
		}
	}
	return unused
}
