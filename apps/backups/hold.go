package backups

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

const (
	holdRenewal = remote.HoldLifetime / 6
	// restoreHoldPrefix begins the name of a restore's hold. The backup's id and a dot follow.
	restoreHoldPrefix = remote.HoldPrefix + "restore."
)

// hold keeps the cluster's collector and prunes from deleting objects.
type hold struct {
	store logview.Store
	name  string
	// renewed is when the last successful write of the hold began.
	renewed time.Time
}

var errHoldLapsed = errors.New("the backup was suspended for so long that its objects may have been deleted: run it again")

// renew writes the hold if that is due. It fails for good once the hold may have lapsed.
func (h *hold) renew() error {
	began := time.Now()
	if !h.renewed.IsZero() && h.age() < holdRenewal {
		return nil
	}
	if err := h.store.Put(h.name, nil); err != nil {
		return err
	}
	if !h.renewed.IsZero() && h.age() > remote.HoldLifetime/2 {
		return errHoldLapsed
	}
	h.renewed = began
	return nil
}

// age asks the wall clock too, since the monotonic one may stop while a machine sleeps.
func (h *hold) age() time.Duration { return max(time.Since(h.renewed), time.Since(h.renewed.Round(0))) }

// release overwrites the hold if the key may not delete it. If that fails too, the hold lapses.
func (h *hold) release() {
	if h.store.Delete(h.name) != nil {
		_ = h.store.Put(h.name, []byte(remote.ReleasedHold))
	}
}

// restoredBackup returns the id of the backup whose restore has a hold; empty for any other hold.
func restoredBackup(hold string) string {
	rest, ok := strings.CutPrefix(hold, restoreHoldPrefix)
	if !ok {
		return ""
	}
	id, _, _ := strings.Cut(rest, ".")
	return id
}

// whileHeld runs the work of a restore while prunes spare its backup. After an interruption the
// hold stays for its lifetime, or until the same restore is finished.
//
// A prune lists the holds after it has deleted a catalog, and before it deletes any object. So the
// objects stay if the catalog exists after the hold is written.
func (r *restoration) whileHeld(ctx context.Context, work func() error) error {
	var same [sha256.Size]byte // for the runs of one restore
	err := send(ctx, r, kmsg.NewPtrDescribeClusterRequest(), func(d *kmsg.DescribeClusterResponse) error {
		same = sha256.Sum256(fmt.Append(nil, d.ClusterID, slices.Sorted(maps.Keys(r.Topics))))
		return nil
	})
	if err != nil {
		return err
	}
	h := &hold{store: r.store, name: fmt.Sprintf("%s%s.%x", restoreHoldPrefix, r.catalog.ID, same[:8])}
	if err := h.renew(); err != nil { // a key that can only read is enough for a restore
		r.warnf("a prune would not spare the backup during this restore, since the store cannot be written: %v", err)
		return work()
	}
	if _, err := Find(r.store, r.catalog.ID); err != nil {
		h.release()
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for delay.For(ctx, time.Minute) {
			_ = h.renew() // the restore notices missing objects by itself
		}
	})
	err = work()
	isInterrupted := err != nil && (ctx.Err() != nil || isTransient(err))
	cancel()
	renewing.Wait()
	if !isInterrupted {
		h.release()
	}
	return err
}
