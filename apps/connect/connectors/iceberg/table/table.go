// Package table reads and changes one branch of an Iceberg table. It has no stable API.
package table

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

// ErrReplaced is for a table that was dropped, and perhaps created again, after it was opened.
var ErrReplaced = errors.New("it was dropped")

// Options are the choices of a writer.
type Options struct {
	// Branch is the main branch if it is empty.
	Branch string
	// Writer identifies the files that this writer creates.
	Writer string
	// Properties take precedence over those of the table.
	Properties map[string]string
}

// Table is a branch as of its last refresh or commit. One goroutine uses it.
type Table struct {
	catalog catalog.Catalog
	name    catalog.Name
	options Options
	loaded  *catalog.Table
	// prefix begins the names of the writer's files. Tables that share a directory have others.
	prefix string
	cache  cache
	// aside is the branch of [Table.StepAside], or empty.
	aside string
}

// Open loads a table. It fails for one that cannot be written.
func Open(ctx context.Context, c catalog.Catalog, name catalog.Name, o Options) (*Table, error) {
	loaded, err := c.Load(ctx, name)
	if err != nil {
		return nil, err
	}
	o.Branch = cmp.Or(o.Branch, spec.MainBranch)
	sum := sha256.Sum256([]byte(loaded.Metadata.UUID + o.Writer))
	t := &Table{catalog: c, name: name, options: o, loaded: loaded, prefix: fmt.Sprintf("troupe-%x-", sum[:6])}
	if err := t.adopt(loaded); err != nil {
		return nil, err
	}
	return t, nil
}

// Refresh loads the table's newest version.
func (t *Table) Refresh(ctx context.Context) error {
	loaded, err := t.catalog.Load(ctx, t.name)
	if errors.Is(err, catalog.ErrNotFound) {
		return ErrReplaced
	}
	if err != nil {
		return err
	}
	return t.adopt(loaded)
}

func (t *Table) adopt(loaded *catalog.Table) error {
	m := loaded.Metadata
	if m.UUID != t.Metadata().UUID {
		return ErrReplaced
	}
	if m.Refs[t.Branch()].Type == "tag" {
		return fmt.Errorf("%q is a tag, and only a branch takes commits", t.Branch())
	}
	if err := m.CheckWritable(); err != nil {
		return err
	}
	t.loaded = loaded
	return nil
}

// Name returns that in the catalog.
func (t *Table) Name() catalog.Name { return t.name }

// Metadata returns the loaded version.
func (t *Table) Metadata() *spec.Metadata {
	if t.IsAside() {
		return t.loaded.Metadata.WithSchemaOf(t.loaded.Metadata.Head(t.aside))
	}
	return t.loaded.Metadata
}

// StepAside moves to a branch with columns of its own: [Table.Metadata] then shows the schema of
// that branch's head as the current schema. An empty name returns to the branch of the options.
func (t *Table) StepAside(branch string) { t.aside = branch }

// IsAside reports whether the table is on a branch of [Table.StepAside].
func (t *Table) IsAside() bool { return t.aside != "" }

// IO returns the store of the table's files.
func (t *Table) IO() fileio.IO { return t.loaded.IO }

// Branch returns the name of the branch.
func (t *Table) Branch() string { return cmp.Or(t.aside, t.options.Branch) }

// Snapshot returns the head of the branch, or nil. A new branch begins at the main one.
func (t *Table) Snapshot() *spec.Snapshot {
	return cmp.Or(t.Metadata().Head(t.Branch()), t.Metadata().Head(spec.MainBranch))
}

// Properties returns those of the table, with those of the options in their place.
func (t *Table) Properties() map[string]string {
	all := map[string]string{}
	maps.Copy(all, t.Metadata().Properties)
	maps.Copy(all, t.options.Properties)
	return all
}

// DataDirectory returns the location below which new data and delete files are.
func (t *Table) DataDirectory() string { return t.directory("data") }

// MetadataDirectory returns the location of new manifests and their lists.
func (t *Table) MetadataDirectory() string { return t.directory("metadata") }

func (t *Table) directory(kind string) string {
	m := t.Metadata()
	usual := strings.TrimRight(m.Location, "/") + "/" + kind
	return strings.TrimRight(cmp.Or(m.Properties["write."+kind+".path"], usual), "/")
}

// NewDataPath returns a location for a Parquet file. partition is a directory, or empty.
func (t *Table) NewDataPath(partition string) string {
	return t.DataDirectory() + "/" + path.Join(partition, t.newName(".parquet"))
}

func (t *Table) newName(ending string) string {
	return t.prefix + strings.ToLower(rand.Text()) + ending
}

// IsOwn reports whether this writer has made a file for this table.
func (t *Table) IsOwn(location string) bool { return strings.HasPrefix(path.Base(location), t.prefix) }
