//go:build integration

package storage

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestTheNewestObjectIsLostAndPutBack(t *testing.T) {
	c, store := stoppedWithObjects(t)
	newest, saved := objectFiles(store)[2], filepath.Join(t.TempDir(), "object")
	must(t, os.Rename(newest, saved))
	c.Node(1).Start()
	for end := int64(3); end <= 4; end++ {
		for offset := range end {
			r, err := c.fetchAt("t", offset)
			isLost, isRead := offset == 2, r != nil && r.Offset == offset
			if isRead == isLost || (err == kerr.CorruptMessage) != isLost {
				t.Fatalf("offset %d of %d gives %v, %v", offset, end, r, err)
			}
		}
		c.fill("t", 0, 1)
		c.awaitCold("t", 1)
	}
	c.awaitFinding("damaged-object", "Offsets 2 to 2", filepath.Base(newest))
	must(t, os.Rename(saved, newest))
	wait.NoError(t, patience, func() error {
		_, err := c.fetchAt("t", 2)
		return err
	})
}

func TestReplicasUploadLostObjectsAgain(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	store := t.TempDir()
	c := startCluster(t, 3, nil, slices.Concat(hurried, []string{"remote.storage.url=file://" + store})...)
	c.createTiered("t", 1, "local.retention.ms=3600000")
	var records []*kgo.Record
	upload := func() {
		records = append(records, c.fill("t", 0, 1)...)
		wait.Until(t, patience, "the record is uploaded", func() bool {
			return c.offset("t", 0, latestTiered) == int64(len(records)-1)
		})
	}
	upload()
	upload()
	for _, lost := range slices.Backward(objectFiles(store)) {
		must(t, os.Remove(lost))
		upload()
		wait.Until(t, patience, lost+" is back", func() bool { return slices.Contains(objectFiles(store), lost) })
	}
	c.succeed("topic", "alter", "t", "--config", "local.retention.ms=1")
	c.awaitCold("t", 1)
	c.checkRecords("t", records)
}

func TestLocalRetentionFindsALostObject(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	store := t.TempDir()
	c := startCluster(t, 1, nil, slices.Concat(hurried,
		[]string{"remote.storage.url=file://" + store, "remote.storage.collect.interval.ms=3600000"})...)
	c.createTiered("t", 1, "local.retention.ms=3600000")
	var records []*kgo.Record
	for offset := range int64(4) {
		records = append(records, c.fill("t", 0, 1)...)
		wait.Until(t, patience, "the record is uploaded", func() bool {
			return c.offset("t", 0, latestTiered) == offset
		})
	}
	for _, lost := range objectFiles(store)[:2] {
		must(t, os.Remove(lost))
	}
	c.succeed("topic", "alter", "t", "--config", "local.retention.ms=1")
	c.awaitCold("t", 1)
	c.checkRecords("t", records)
}
