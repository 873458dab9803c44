//go:build integration

package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// onceHeld calls a function at the first read of an object while the store has a hold.
type onceHeld struct {
	logview.Store
	h    *harness
	then func()
}

func (s onceHeld) ReadAt(name string, into []byte, position int64) error {
	if strings.HasPrefix(name, remote.Prefix) && len(s.h.store.Objects(remote.HoldPrefix)) > 0 {
		s.then()
	}
	return s.Store.ReadAt(name, into, position)
}

func TestAPruneSparesABackupThatIsBeingRestored(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1)
	h.write("t", "a")
	want := h.records("t")
	oldest, _ := h.create(CreateOptions{Full: true})
	restored, _ := h.create(CreateOptions{Full: true})
	h.write("t", "b")
	h.create(CreateOptions{Full: true})
	o := RestoreOptions{ID: restored.ID, Topics: map[string]string{"copy": "t"}}

	ctx, interrupt := context.WithCancel(t.Context())
	var during Pruned
	var pruneErr error
	_, err := Restore(ctx, h.client, onceHeld{h.store, h, sync.OnceFunc(func() {
		during, pruneErr = Prune(t.Context(), h.store, PruneOptions{Keep: 1})
		interrupt()
	})}, o)
	if !errors.Is(err, context.Canceled) || pruneErr != nil || !slices.Equal(during.Backups, []string{oldest.ID}) ||
		!slices.Equal(during.Spared, []string{restored.ID}) || during.Kept != 2 {
		t.Fatalf("the restore gives %v, and the prune %+v, %v", err, during, pruneErr)
	}
	if _, err := Prune(t.Context(), h.store, PruneOptions{IDs: []string{restored.ID}}); !strings.Contains(fmt.Sprint(err), "is being restored") {
		t.Fatalf("a prune of the interrupted restore's backup gives %v", err)
	}
	h.restore(h.store, o)
	h.expectRecords("copy", want)
	if after, err := Prune(t.Context(), h.store, PruneOptions{Keep: 1}); err != nil || after.Kept != 1 || after.Objects != 2 {
		t.Errorf("a prune after the restore gives %+v, %v", after, err)
	}
}

var errDenied = objstore.Misconfiguredf("access denied")

// limitedKey may not delete. With readOnly it may not write either.
type limitedKey struct {
	logview.Store
	readOnly bool
}

func (s limitedKey) Delete(string) error { return errDenied }

func (s limitedKey) Put(name string, data []byte) error {
	if s.readOnly {
		return errDenied
	}
	return s.Store.Put(name, data)
}

func TestKeysWithFewRights(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1)
	h.write("t", "a")
	for range 2 {
		made, err := Create(t.Context(), h.client, limitedKey{Store: h.store}, CreateOptions{Full: true})
		h.check(err)
		h.check(backup.Drafts.Write(h.store, &backup.Catalog{ID: made.ID + ".1", Time: time.Now(), Metadata: backup.Metadata{Cluster: made.Cluster}}))
	}
	if made, _ := h.create(CreateOptions{}); made.Resumed || made.CopiedBytes > 0 {
		t.Errorf("a backup beside the drafts of finished ones gives %+v", made)
	}
	got, err := Prune(t.Context(), h.store, PruneOptions{Keep: 1})
	if left := slices.Concat(h.store.Objects(remote.HoldPrefix), h.store.Objects(string(backup.Drafts))); err != nil || got.Objects != 1 || len(left) > 0 {
		t.Errorf("a prune gives %+v, %v, and leaves %v", got, err, left)
	}
	done := h.restore(limitedKey{h.store, true}, RestoreOptions{Topics: map[string]string{"copy": "t"}})
	h.expectRecords("copy", h.records("t"))
	if len(done.Warnings) != 1 || !strings.Contains(done.Warnings[0], "prune") {
		t.Errorf("a restore that can only read warns of %q", done.Warnings)
	}
}
