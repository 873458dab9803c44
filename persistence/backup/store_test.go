package backup

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/objstore"
)

func TestEveryChangeOfACatalogIsNoticed(t *testing.T) {
	store, c := &objstore.Memory{}, &Catalog{ID: NewID(time.Unix(1e9, 0), 1), Groups: []Group{{Name: "g"}}}
	if err := Finished.Write(store, c); err != nil {
		t.Fatal(err)
	}
	name := string(Finished) + c.ID
	whole, _ := store.Bytes(name)
	for i := range whole {
		flip := func(data []byte) []byte {
			data[i] ^= 1
			return data
		}
		store.Damage(name, flip)
		if _, err := Finished.Read(store, c.ID); !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrFormat) {
			t.Fatalf("a change of byte %d gives %v", i, err)
		}
		store.Damage(name, flip)
	}
	if got, err := Finished.Read(store, c.ID); err != nil || got.Groups[0].Name != "g" {
		t.Errorf("the catalog is %+v: %v", got, err)
	}
	if _, err := Drafts.Read(store, "../"+name); !errors.Is(err, ErrNotFound) {
		t.Errorf("a path as an id gives %v", err)
	}
}
