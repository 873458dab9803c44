package node

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/tests/long"
)

// startOnStore starts a cluster of one node.
func startOnStore(t *testing.T, data string, store objstore.Store) (*Node, error) {
	t.Helper()
	c, err := NewConfig(map[string]string{"log.dirs": data, "listeners": "PLAINTEXT://127.0.0.1:0", "http.listener": "",
		"remote.storage.url": "s3://troupe/p"})
	if err != nil {
		t.Fatal(err)
	}
	n, err := Machine{Store: store}.Start(t.Context(), c, io.Discard)
	if err == nil {
		t.Cleanup(func() {
			if !n.closing.Load() {
				n.Close()
			}
		})
	}
	return n, err
}

func TestOneClusterWritesToAStore(t *testing.T) {
	t.Parallel()
	store, data := &objstore.Memory{}, t.TempDir()
	first, err := startOnStore(t, data, store)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := startOnStore(t, t.TempDir(), store); !errors.Is(err, objstore.ErrForeign) {
		t.Fatalf("the start of a second cluster: %v", err)
	}
	if err := errors.Join(first.Close(), objstore.TakeOver(store, "restored")); err != nil {
		t.Fatal(err)
	}
	first, err = startOnStore(t, data, store)
	if err != nil {
		t.Fatal(err)
	}
	if err := first.store.limited.Put("topics/x", nil); !errors.Is(err, objstore.ErrTakenOver) {
		t.Fatalf("a write of the old cluster: %v", err)
	}
}

func TestOnlyAWrongStoreStopsTheStart(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	wrong := &objstore.Memory{}
	wrong.SetFaults(func(objstore.Op, string) objstore.Fault {
		return objstore.Fault{Err: objstore.Misconfiguredf("no bucket")}
	})
	if _, err := startOnStore(t, t.TempDir(), wrong); err == nil || !strings.Contains(err.Error(), "s3://troupe/p: no bucket") {
		t.Fatalf("the start with a wrong bucket: %v", err)
	}
	hanging := &objstore.Memory{}
	hanging.SetFaults(func(objstore.Op, string) objstore.Fault {
		<-t.Context().Done()
		return objstore.Fault{Err: objstore.ErrInjected}
	})
	n, err := startOnStore(t, t.TempDir(), hanging)
	if err != nil {
		t.Fatalf("the start with a store that hangs: %v", err)
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestKeysInTheStoresURLsAreRefusedAndNotRepeated(t *testing.T) {
	for _, given := range []map[string]string{{"remote.storage.url": "s3://id:hu/sh@troupe"},
		{"remote.storage.url": "s3://troupe", "remote.storage.endpoint": "http://id:hu/sh@127.0.0.1:1"}} {
		if _, err := NewConfig(given); err == nil || strings.Contains(err.Error(), "hu/sh") || !strings.Contains(err.Error(), "no keys") {
			t.Errorf("%v: %v", given, err)
		}
	}
}

func TestEachRefusalOfTheStoreIsLoggedOnce(t *testing.T) {
	down, timeout := errors.New("cannot be reached"), errors.New("does not answer in time")
	archived, denied := objstore.Deniedf("get a: archived"), objstore.Misconfiguredf("delete b: access is denied")
	for _, c := range []struct {
		problem error
		logged  []error
		want    bool
	}{
		{down, nil, true}, {timeout, []error{down}, false}, {archived, []error{down}, true}, {down, []error{archived}, true},
		{denied, []error{archived}, true}, {fmt.Errorf("%w", archived), []error{denied, archived}, false},
		{objstore.ErrForeign, []error{down}, true}, {objstore.ErrTakenOver, []error{objstore.ErrForeign}, false},
	} {
		if got := isNewProblem(c.problem, c.logged); got != c.want {
			t.Errorf("%+v gives %t", c, got)
		}
	}
}
