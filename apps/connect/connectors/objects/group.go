package objects

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/format"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// group has the objects for the values, keys and headers of the same records. Row n of each belongs
// to the same record. One without a buffer is already written.
type group []*object

func newObject(key string, f *format.Format) *object {
	return &object{key: key, format: f, buffer: f.NewWriter()}
}

func (g group) fits(r *connect.Record) bool {
	return !slices.ContainsFunc(g, func(o *object) bool { return o.buffer != nil && !o.buffer.Fits(r) })
}

// add adds a record to all objects, or to none.
func (g group) add(r *connect.Record) error {
	if len(g) == 0 {
		return nil
	}
	o := g[0]
	if o.buffer == nil {
		return g[1:].add(r)
	}
	if err := o.buffer.Add(r); err != nil {
		return err
	}
	if err := g[1:].add(r); err != nil {
		o.buffer.Undo()
		return err
	}
	if o.buffer.Count() == 1 {
		o.first = r.Offset
	}
	o.last = r.Offset
	return nil
}

func (g group) size() (bytes int) {
	for _, o := range g {
		bytes += o.buffer.Size()
	}
	return bytes
}

// rename gives the unwritten objects one random suffix, so that they still belong together.
func (g group) rename() {
	suffix := randomName()
	for _, o := range g {
		if o.buffer != nil {
			o.taken = cmp.Or(o.taken, o.key)
			o.key = withSuffix(o.taken, suffix)
		}
	}
}
