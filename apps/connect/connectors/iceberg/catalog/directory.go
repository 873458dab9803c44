package catalog

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// directory keeps tables in the layout of Apache's HadoopCatalog, which readers open by path.
type directory struct {
	root *os.Root
	// within is the place of the warehouse in root.
	within      string
	properties  fileio.Properties
	files       *fileio.Files
	syncFailure atomic.Pointer[error]
	// writerLock is nil before [LockWriter].
	writerLock *os.File
}

func openDirectory(t *connect.Task, p fileio.Properties) (Catalog, error) {
	warehouse, isAbsolute := fileio.LocalPath(p["warehouse"])
	switch {
	case warehouse == "":
		return nil, invalid("warehouse", "name a directory for the tables, or a REST catalog in %suri", prefix)
	case runtime.GOOS == "windows":
		return nil, invalid("warehouse", "Windows cannot sync a directory: use a REST catalog and a bucket")
	case !isAbsolute && strings.HasPrefix(p["warehouse"], "file:"):
		return nil, invalid("warehouse", "write file:///PATH with three slashes, or only the path")
	case strings.Contains(warehouse, "://"):
		return nil, invalid("warehouse", "without a REST catalog it must be a local directory: "+
			"set %stype=rest and %[1]suri, or %s", prefix, connect.AdviceJavaWorker)
	case strings.HasPrefix(warehouse, "~"):
		return nil, invalid("warehouse", "only a shell expands ~: write the whole path")
	}
	for _, name := range [...]string{"uri", "token", "credential", "s3.sse.type", "s3.acl"} {
		if p[name] != "" {
			return nil, invalid(name, "it needs a REST catalog, and the warehouse is a directory without one")
		}
	}
	root, within, err := t.Directories.Root(warehouse)
	if err != nil {
		return nil, invalid("warehouse", "%v", err)
	}
	files := fileio.New(t.Directories, fileio.Access{Properties: p}, nil)
	return &directory{root: root, within: within, properties: p, files: files}, nil
}

func (*directory) IsDirectory() bool { return true }

func (d *directory) Close() error {
	d.files.Close()
	if d.writerLock != nil {
		d.writerLock.Close()
	}
	return d.root.Close()
}

func (d *directory) Check(context.Context) error {
	if _, err := d.root.Stat(d.within + "/"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return invalid("warehouse", "%v", err)
	}
	return nil
}

func (d *directory) versionsOf(parts []string) versions {
	return versions{d.root, filepath.Join(d.within, filepath.Join(parts...), "metadata"), d.files, &d.syncFailure}
}

func (d *directory) Load(ctx context.Context, name Name) (*Table, error) {
	t, _, err := d.load(ctx, name)
	return t, err
}

func (d *directory) load(ctx context.Context, name Name) (t *Table, version int, err error) {
	if err := name.check(); err != nil {
		return nil, 0, err
	}
	v := d.versionsOf(name.parts())
	version, data, err := v.readLatest(ctx)
	if err != nil {
		return nil, 0, err
	}
	t = &Table{new(spec.Metadata), v.location(versionName(version)), d.files}
	if err := json.Unmarshal(data, t.Metadata); err != nil {
		return nil, 0, fmt.Errorf("%s is damaged: %w", t.MetadataLocation, err)
	}
	// The copy of a table refers to the files of the original, which maintenance would delete.
	if stated, _ := fileio.LocalPath(t.Metadata.Location); !isSameDirectory(stated, v.location("..")) {
		return nil, 0, fmt.Errorf("the table in %s was moved or copied from %.200q, and Iceberg's paths are absolute: "+
			"use it in that place", v.location(".."), stated)
	}
	return t, version, nil
}

func isSameDirectory(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, err := os.Stat(b)
	return cmp.Or(firstErr, err) == nil && os.SameFile(first, second)
}

func (d *directory) Create(ctx context.Context, name Name, definition Definition) (*Table, error) {
	if _, err := d.Load(ctx, name); !errors.Is(err, ErrNotFound) {
		return nil, cmp.Or(err, ErrExists)
	}
	if err := checkNesting(name.parts()); err != nil {
		return nil, err
	}
	v := d.versionsOf(name.parts())
	m, err := spec.NewMetadata(newUUID(), v.location(".."), definition.Schema, &definition.Spec,
		definition.propertiesIn(d.properties), time.Now().UnixMilli())
	if err != nil {
		return nil, err
	}
	t, err := d.store(ctx, v, 1, m)
	if errors.Is(err, ErrConflict) {
		return nil, ErrExists
	}
	return t, err
}

// checkNesting refuses a table among the files of another, which could delete it as orphans.
func checkNesting(parts []string) error {
	if slices.ContainsFunc(parts[1:], func(part string) bool {
		return strings.EqualFold(part, "data") || strings.EqualFold(part, "metadata")
	}) {
		return fmt.Errorf("the table %s needs another name: in a directory, data and metadata are reserved "+
			"after a dot", strings.Join(parts, "."))
	}
	return nil
}

func (d *directory) Commit(ctx context.Context, name Name, needs []spec.Requirement,
	updates []spec.Update) (*Table, error) {
	base, version, err := d.load(ctx, name)
	if err != nil {
		return nil, err
	}
	var next *spec.Metadata
	err = base.Metadata.Check(needs)
	if err == nil {
		next, err = base.Metadata.Apply(updates, base.MetadataLocation, time.Now().UnixMilli())
	}
	if _, isStale := errors.AsType[*spec.RequirementError](err); isStale {
		return nil, fmt.Errorf("%w: %v", ErrConflict, err)
	}
	if err != nil {
		return nil, err
	}
	return d.store(ctx, d.versionsOf(name.parts()), version+1, next)
}

func (d *directory) store(ctx context.Context, v versions, version int, m *spec.Metadata) (*Table, error) {
	data, err := m.MarshalJSON()
	switch {
	case err != nil:
		return nil, err
	case len(data) > metadataBytesMax:
		return nil, fmt.Errorf("the table's metadata would exceed %d MiB: expire its snapshots", metadataBytesMax>>20)
	}
	draft, err := v.prepare(ctx, version, data)
	if err == nil {
		err = v.install(ctx, version, draft)
	}
	if err != nil {
		return nil, err
	}
	oldest := version - len(m.MetadataLog)
	if fileio.Properties(m.Properties).Is("write.metadata.delete-after-commit.enabled", "false") {
		oldest = 0
	}
	_ = v.prune(version, oldest) // the next commit tries it again
	return &Table{m, v.location(versionName(version)), d.files}, nil
}

func newUUID() string {
	var b [16]byte
	rand.Read(b[:])
	b[6] = b[6]&0x0f | 0x40
	b[8] = b[8]&0x3f | 0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
