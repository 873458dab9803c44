package image

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// FormerMirrors returns the deleted mirrors that had promoted topics, the oldest first. The caller
// must not change them.
func (i *Image) FormerMirrors() []message.FormerMirror { return i.formerMirrors }

func (d *Draft) setFormerMirror(r *message.FormerMirrorRecord) {
	all := slices.DeleteFunc(slices.Clone(d.image.formerMirrors), func(m message.FormerMirror) bool {
		return m.Name == r.Name && m.SourceCluster == r.SourceCluster
	})
	if !r.Gone {
		all = append(all, r.FormerMirror)
	}
	d.image.formerMirrors = all
}
