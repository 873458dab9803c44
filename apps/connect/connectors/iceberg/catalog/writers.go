package catalog

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// LockWriter fails if other workers run a connector of this name on a directory. Otherwise it keeps
// them out until Close. With empty workers it only checks that nobody runs the connector.
//
// The tasks of one group share their lock, so a frozen task does not block its successor. Commits
// are safe without the lock, and a REST catalog needs none.
func LockWriter(c Catalog, connector, workers string) error {
	d, isDirectory := c.(*directory)
	if !isDirectory {
		return nil
	}
	place := filepath.Join(d.within, ".writers")
	if err := d.root.MkdirAll(place, 0o777); err != nil {
		return invalid("warehouse", "%v", err)
	}
	locks, err := d.root.Open(place)
	if err != nil {
		return err
	}
	defer locks.Close()
	if err := awaitLock(locks, true); err != nil {
		return err
	}
	names, err := locks.Readdirnames(0)
	sum := sha256.Sum256([]byte(connector))
	ofConnector := fmt.Sprintf("%x-", sum[:8])
	for _, name := range names {
		if strings.HasPrefix(name, ofConnector) && name != ofConnector+workers {
			err = cmp.Or(err, d.removeUnlocked(filepath.Join(place, name)))
		}
	}
	if err != nil || workers == "" {
		return err
	}
	d.writerLock, err = d.root.OpenFile(filepath.Join(place, ofConnector+workers), os.O_CREATE|os.O_RDWR, 0o666)
	if err != nil {
		return err
	}
	return awaitLock(d.writerLock, false)
}

// removeUnlocked removes the lock file of a writer that has ended.
func (d *directory) removeUnlocked(path string) error {
	file, err := d.root.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	if isFree, err := tryLock(file); !isFree {
		return cmp.Or(err, invalid("warehouse", "a connector of this name is already running on it, and a table "+
			"in a directory has one writer: stop that connector, or use another directory or a REST catalog"))
	}
	return d.root.Remove(path)
}
