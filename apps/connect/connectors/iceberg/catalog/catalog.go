// Package catalog finds Iceberg tables and commits to them, in a REST catalog or in a directory.
//
// # Renewal of credentials
//
// OAuth2 tokens and vended credentials are renewed at half of their lifetime, and when they are
// refused. If a renewal fails, the old ones are used until they expire.
package catalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// metadataBytesMax bounds a table's metadata. That is room for about 100,000 snapshots.
const metadataBytesMax = 128 << 20

// The outcomes of requests. Only after ErrUnknown can a failed change be applied, even later.
var (
	ErrNotFound = errors.New("the table does not exist")
	ErrExists   = errors.New("the table exists")
	ErrConflict = errors.New("another commit came first")
	ErrRefused  = errors.New("the catalog refuses the request")
	ErrUnknown  = errors.New("the outcome of the commit is unknown")
)

// Catalog is safe for concurrent use. It marks an outage by connect.Unavailable, and never repeats
// a change that may have been applied.
type Catalog interface {
	// Check tries the connection and the login.
	Check(ctx context.Context) error
	Load(ctx context.Context, name Name) (*Table, error)
	// Create also creates missing namespaces. The catalog may give the columns other IDs.
	Create(ctx context.Context, name Name, d Definition) (*Table, error)
	// Commit applies all updates if the table meets the requirements.
	Commit(ctx context.Context, name Name, requirements []spec.Requirement, updates []spec.Update) (*Table, error)
	// IsDirectory reports whether there is no server, which other writers could share.
	IsDirectory() bool
	// Close also ends the IO of all tables.
	Close() error
}

// Table is a version of a table.
type Table struct {
	Metadata         *spec.Metadata
	MetadataLocation string
	IO               fileio.IO
}

// Definition describes a new table.
type Definition struct {
	Schema     *spec.Schema
	Spec       spec.PartitionSpec
	Properties map[string]string
}

// propertiesIn adds the defaults and overrides of a catalog.
func (d Definition) propertiesIn(catalog fileio.Properties) map[string]string {
	all := catalog.Below("table-default.")
	maps.Copy(all, d.Properties)
	maps.Copy(all, catalog.Below("table-override."))
	return all
}

// Name is that of a table. In a REST catalog, an empty namespace stands for "default".
type Name struct {
	Namespace []string
	Table     string
}

// ParseName splits a name at its dots.
func ParseName(text string) (Name, error) {
	parts := strings.Split(strings.TrimSpace(text), ".")
	n := Name{Table: parts[len(parts)-1]}
	if len(parts) > 1 {
		n.Namespace = parts[:len(parts)-1]
	}
	return n, n.check()
}

func (n Name) parts() []string { return slices.Concat(n.Namespace, []string{n.Table}) }

func (n Name) String() string { return strings.Join(n.parts(), ".") }

// check refuses the names that would mean something else in a path. Records can choose them.
func (n Name) check() error {
	const partBytesMax, bytesMax = 255, 512
	for _, part := range n.parts() {
		switch {
		case len(part) > partBytesMax || len(n.String()) > bytesMax:
			return fmt.Errorf("the table name %.100q is too long", n)
		case strings.Trim(part, ". ") == "":
			return fmt.Errorf("the table name %.100q has an empty part: write NAMESPACE.TABLE", n)
		case strings.ContainsAny(part, `/\?#`), strings.ContainsFunc(part, unicode.IsControl), !utf8.ValidString(part):
			return fmt.Errorf("the table name %.100q has a slash, ?, # or an unprintable character", n)
		}
	}
	return nil
}

// Open returns the catalog of a task's [Settings]. It makes no connection.
func Open(t *connect.Task) (Catalog, error) {
	if err := checkKind(t.Config); err != nil {
		return nil, err
	}
	p, err := fileio.PropertiesOf(t.Config)
	switch {
	case err != nil:
		return nil, err
	case kindOf(t.Config) == "rest":
		return openREST(t, p)
	case p[locationProperty] != "":
		return nil, invalid(locationProperty, "it has no effect without a REST catalog")
	}
	return openDirectory(t, p)
}
