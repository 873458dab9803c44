package backups

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
)

func TestEveryRequestWaitsForABusyStore(t *testing.T) {
	const patience = 5 * time.Minute
	calls := [objstore.Ops]func(logview.Store) error{
		objstore.OpPut:  func(s logview.Store) error { return s.Put("a", nil) },
		objstore.OpRead: func(s logview.Store) error { return s.ReadAt("a", nil, 0) },
		objstore.OpStat: func(s logview.Store) error {
			_, err := s.Stat("a")
			return err
		},
		objstore.OpList: func(s logview.Store) error {
			_, err := List(s)
			return err
		},
		objstore.OpDelete: func(s logview.Store) error { return s.Delete("a") },
	}
	for op, call := range calls {
		for _, c := range []struct {
			cause, want     error
			lasts, from, to time.Duration
		}{
			{objstore.ErrInjected, nil, 4 * time.Minute, 4 * time.Minute, 4*time.Minute + storePauseMax},
			{objstore.ErrInjected, objstore.ErrInjected, time.Hour, patience, patience},
			{objstore.ErrClosed, objstore.ErrClosed, time.Hour, 0, 0},
			{objstore.Deniedf("%w", errFound), errFound, time.Hour, 0, 0},
		} {
			synctest.Test(t, func(t *testing.T) {
				began, store, reports := time.Now(), &objstore.Memory{}, 0
				_ = store.Put("a", nil) // it has no faults yet
				store.SetFaults(func(objstore.Op, string) (f objstore.Fault) {
					if time.Since(began) < c.lasts {
						f.Err = c.cause
					}
					return f
				})
				// A command's own patience outranks the default of verify and prune.
				s := newRetrying(t.Context(), Patient(t.Context(), store, patience, func(error, time.Duration) { reports++ }), time.Second)
				err, took := call(s), time.Since(began)
				if !errors.Is(err, c.want) || took < c.from || took > c.to || reports < int(c.from/(2*waitReportInterval)) {
					t.Errorf("%s with %+v gives %v after %s and %d reports", objstore.Op(op), c, err, took, reports)
				}
			})
		}
	}
}

// breakingOff ends each listing with an error, one object later than the last time.
type breakingOff struct {
	*objstore.Memory
	limit int
}

func (s *breakingOff) List(prefix string, each func(logview.Object) error) error {
	s.limit++
	for i, o := range s.Objects(prefix) {
		if i == s.limit {
			return objstore.ErrInjected
		}
		if err := each(o); err != nil {
			return err
		}
	}
	return nil
}

func TestAListingThatBreaksOffGivesEachObjectOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, want := &breakingOff{Memory: &objstore.Memory{}}, strings.Split("abcdefghijklmnopqrstuvwxyz", "")
		for _, name := range want {
			_ = store.Put(name, nil) // it has no faults
		}
		var got []string
		s := newRetrying(t.Context(), store, time.Second)
		err := s.List("", func(o logview.Object) error {
			got = append(got, o.Name)
			return nil
		})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("the listing gives %q, %v", got, err)
		}
		if err := s.List("", func(logview.Object) error { return errFound }); err != errFound || store.limit != len(want)+1 {
			t.Errorf("a listing that its caller ends gives %v after %d listings", err, store.limit)
		}
	})
}
