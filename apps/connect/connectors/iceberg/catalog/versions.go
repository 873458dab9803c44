package catalog

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// hintName is the file in which readers find the number of the latest version.
	hintName      = "version-hint.text"
	versionSuffix = ".metadata.json"
	draftPrefix   = ".commit-"
)

// versions are the files v1.metadata.json, v2.metadata.json and so on of a table in a directory.
//
// A commit links a durable draft to the next name, which only one writer can do. No lock is held,
// so neither a killed nor a frozen task blocks its successor. A frozen task must not take a name
// that has been pruned meanwhile. So it checks the name after it has written its draft, and prune
// removes outdated drafts before any version.
type versions struct {
	root *os.Root
	// dir is the place of the files in root.
	dir   string
	files fileio.IO
	// syncFailure ends the use of the catalog, since a later sync would prove nothing.
	syncFailure *atomic.Pointer[error]
}

func versionName(n int) string { return "v" + strconv.Itoa(n) + versionSuffix }

// numberIn returns the number between a prefix and the next dot, or 0.
func numberIn(name, prefix string) int {
	rest, has := strings.CutPrefix(name, prefix)
	digits, _, _ := strings.Cut(rest, ".")
	if n, err := strconv.Atoi(digits); has && err == nil {
		return n
	}
	return 0
}

func (v versions) path(name string) string     { return filepath.Join(v.dir, name) }
func (v versions) location(name string) string { return filepath.Join(v.root.Name(), v.dir, name) }

func (v versions) exists(name string) (bool, error) {
	_, err := v.root.Lstat(v.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// list returns the versions in ascending order, and the names of drafts.
func (v versions) list() (numbers []int, drafts []string, err error) {
	dir, err := v.root.Open(v.dir + "/")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(0)
	for _, name := range names {
		switch n := numberIn(name, "v"); {
		case n > 0 && name == versionName(n):
			numbers = append(numbers, n)
		case numberIn(name, draftPrefix) > 0:
			drafts = append(drafts, name)
		case strings.HasSuffix(name, versionSuffix) && (n > 0 || strings.Count(name, "-") == 5) && name[0] != '.':
			// Catalogs name versions NUMBER-UUID.
			return nil, nil, fmt.Errorf("%s is compressed, or belongs to a catalog: set %suri, or use another directory",
				v.location(name), prefix)
		}
	}
	slices.Sort(numbers)
	return numbers, drafts, err
}

// isLatest reports whether a version had no successor when the call began. 0 is the version before
// the table. A successor is never pruned before its predecessor, nor before there is a hint.
func (v versions) isLatest(n int) (bool, error) {
	if hasNext, err := v.exists(versionName(n + 1)); hasNext || err != nil {
		return false, err
	}
	if n == 0 {
		hasHint, err := v.exists(hintName)
		return !hasHint, err
	}
	return v.exists(versionName(n))
}

// readLatest also completes a commit that a crash has kept from the hint.
func (v versions) readLatest(ctx context.Context) (int, []byte, error) {
	const attemptsMax = 100
	for range attemptsMax {
		if failure := v.syncFailure.Load(); failure != nil {
			return 0, nil, *failure
		}
		hinted := v.readHint(ctx)
		numbers, _, err := v.list()
		n := slices.Max(append(numbers, 0))
		if err == nil && n < hinted {
			// A listing can miss the files of concurrent commits.
			if again, _, _ := v.list(); !slices.Equal(again, numbers) {
				continue
			}
			err = fmt.Errorf("%s is missing: restore it", v.location(versionName(hinted)))
		}
		if err != nil || n == 0 {
			return 0, nil, cmp.Or(err, ErrNotFound)
		}
		data, err := v.files.Read(ctx, v.location(versionName(n)), metadataBytesMax)
		if err == nil && n != hinted {
			err = v.writeHint(ctx, n)
		}
		if isLatest, checkErr := v.isLatest(n); isLatest || checkErr != nil {
			return n, data, cmp.Or(checkErr, err)
		}
	}
	return 0, nil, connect.Unavailable(fmt.Errorf("another program keeps changing %s", v.location("")))
}

// readHint returns 0 for a hint that has to be written again.
func (v versions) readHint(ctx context.Context) int {
	text, _ := v.files.Read(ctx, v.location(hintName), 20)
	return numberIn(strings.TrimSpace(string(text)), "")
}

// writeHint makes a version durable before readers see it.
func (v versions) writeHint(ctx context.Context, n int) error {
	dir, err := v.root.Open(v.dir)
	if err != nil {
		return err
	}
	if err := cmp.Or(dir.Sync(), dir.Close()); err != nil {
		v.syncFailure.Store(&err)
		return err
	}
	// Hadoop would check the hint against the checksum of its own last one.
	if err := v.remove("." + hintName + ".crc"); err != nil {
		return err
	}
	return v.files.Write(ctx, v.location(hintName), []byte(strconv.Itoa(n)))
}

// prepare writes the draft of a version.
func (v versions) prepare(ctx context.Context, n int, data []byte) (draft string, err error) {
	draft = draftPrefix + strconv.Itoa(n) + "." + rand.Text()
	if err := v.files.Write(ctx, v.location(draft), data); err != nil {
		return "", err
	}
	if isLatest, err := v.isLatest(n - 1); !isLatest || err != nil {
		return "", errors.Join(cmp.Or(err, ErrConflict), v.remove(draft))
	}
	return draft, nil
}

// install commits a draft.
func (v versions) install(ctx context.Context, n int, draft string) error {
	err := v.root.Link(v.path(draft), v.path(versionName(n)))
	_ = v.remove(draft) // or else prune does
	switch {
	case errors.Is(err, fs.ErrExist), errors.Is(err, fs.ErrNotExist):
		return ErrConflict
	case errors.Is(err, errors.ErrUnsupported), errors.Is(err, fs.ErrPermission):
		return invalid("warehouse", "commits need a file system with hard links: %v", err)
	case err == nil:
		// A task that stops still shows readers its last commit.
		ctx = context.WithoutCancel(ctx)
		err = v.writeHint(ctx, n)
	}
	if isLatest, _ := v.isLatest(n); err == nil && !isLatest {
		_, _, err = v.readLatest(ctx) // the hint may have replaced a newer one
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	return nil
}

// prune removes the drafts up to a version that exists, and then the versions before oldest.
func (v versions) prune(committed, oldest int) error {
	numbers, drafts, err := v.list()
	for _, name := range drafts {
		if err == nil && numberIn(name, draftPrefix) <= committed {
			err = v.remove(name)
		}
	}
	for _, n := range numbers {
		if err == nil && n < oldest {
			err = v.remove(versionName(n))
		}
	}
	return err
}

func (v versions) remove(name string) error {
	if err := v.root.Remove(v.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
