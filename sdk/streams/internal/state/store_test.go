package state

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func openCommitted(t *testing.T, db DB, name string) *Committed {
	t.Helper()
	c, err := Open(db, name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func emptyDB() DB {
	db, _ := NewMemory().Open("task") // it cannot fail
	return db
}

func apply(t *testing.T, c *Committed, writes []Write) {
	t.Helper()
	if err := c.Apply(writes, 0, Checkpoint{}); err != nil {
		t.Fatal(err)
	}
}

// model is a store without transactions.
type model struct {
	rows        map[string]string
	time, floor int64
}

func (m model) clone() model { return model{maps.Clone(m.rows), m.time, m.floor} }

func (m model) expired(key string) bool { return key[0] == Timed && TimeAt([]byte(key[1:])) < m.floor }

// first returns the first key from from up to but without to, or the last.
func (m model) first(from, to string, backward bool) (found string) {
	for key := range m.rows {
		if key >= from && key < to && (found == "" || key < found != backward) {
			found = key
		}
	}
	return found
}

// trial does the same to a store and to a model.
type trial struct {
	*testing.T
	chance *rand.Rand
	db     DB
	txn    *Txn
	store  *Store
	model  model
	// sealed has the writes that the database does not have yet. committed is the model of the
	// database, and next what it is with those writes.
	sealed          []Write
	inFlight        bool
	committed, next model
	changelog       []Write
}

func (r *trial) key() []byte {
	name := []string{"", "\x00", "a", "a\x00", "ab", "b", "c", "\xff"}[r.chance.IntN(8)]
	if r.chance.IntN(2) == 0 {
		return append([]byte{Rows}, name...)
	}
	return append(timedKey(max(r.model.floor, 0)+r.chance.Int64N(6)-2), name...)
}

func (r *trial) write() {
	key := r.key()
	switch n := r.chance.IntN(20); {
	case n == 0:
		r.model.floor = max(r.model.floor, 0) + r.chance.Int64N(3)
		r.store.Expire(r.model.floor)
		maps.DeleteFunc(r.model.rows, func(key, _ string) bool { return r.model.expired(key) })
	case n == 1:
		at := r.chance.Int64N(1000)
		r.store.AdvanceTime(at)
		r.model.time = max(r.model.time, at)
	case n < 8:
		r.store.Delete(key)
		delete(r.model.rows, string(key))
	default:
		value := strings.Repeat(fmt.Sprint(n), r.chance.IntN(3))
		r.store.Put(key, []byte(value))
		if !r.model.expired(string(key)) {
			r.model.rows[string(key)] = value
		}
	}
}

func (r *trial) get() {
	key := r.key()
	want, ok := r.model.rows[string(key)]
	if got := r.store.Get(key); (got != nil) != ok || string(got) != want || r.store.Time() != r.model.time {
		r.Fatalf("%q has %q at the time %d, want %q (%v) at %d", key, got, r.store.Time(), want, ok, r.model.time)
	}
}

// scan goes through a range of one area, and writes meanwhile. The floor stays.
func (r *trial) scan() {
	from, to, backward := r.key(), r.key(), r.chance.IntN(2) == 0
	if from[0] != to[0] {
		from, to = []byte{from[0]}, []byte{from[0] + 1}
	}
	rows := r.store.Scan(from, to)
	if backward {
		rows = r.store.ScanBack(from, to)
	}
	low, high := string(from), string(to)
	for key, value := range rows {
		want := r.model.first(low, high, backward)
		if string(key) != want || string(value) != r.model.rows[want] {
			r.Fatalf("a scan from %q to %q has %q=%q, want %q=%q", from, to, key, value, want, r.model.rows[want])
		}
		if backward {
			high = want
		} else {
			low = want + "\x00"
		}
		switch other := r.key(); r.chance.IntN(8) {
		case 0:
			return
		case 1, 2:
			r.store.Delete(other)
			delete(r.model.rows, string(other))
		case 3, 4:
			r.store.Put(other, []byte("s"))
			if !r.model.expired(string(other)) {
				r.model.rows[string(other)] = "s"
			}
		}
	}
	if missed := r.model.first(low, high, backward); missed != "" {
		r.Fatalf("a scan from %q to %q lacks %q", from, to, missed)
	}
}

// step does some operations, also within further savepoints, and sometimes undoes them.
func (r *trial) step(depth int) {
	savepoint, before, size := r.txn.Savepoint(), r.model.clone(), r.txn.Bytes()
	for range r.chance.IntN(6) {
		switch n := r.chance.IntN(8); {
		case n == 0 && depth < 2:
			r.step(depth + 1)
		case n == 1:
			r.scan()
		case n < 4:
			r.get()
		default:
			r.write()
		}
	}
	if r.chance.IntN(4) == 0 {
		r.txn.RollBack(savepoint)
		r.model = before
		if r.txn.Bytes() != size {
			r.Fatalf("the writes have %d bytes after a rollback, want %d", r.txn.Bytes(), size)
		}
	}
}

func (r *trial) restart() {
	r.txn = NewTxn(1000)
	r.store = r.txn.Add(openCommitted(r.T, r.db, "s"))
	r.model = r.committed.clone()
	r.inFlight = false
}

func (r *trial) commit() {
	if !r.inFlight {
		r.sealed = r.txn.Seal()[0]
		r.next = r.model.clone()
		r.inFlight = true
		return
	}
	apply(r.T, r.store.committed, r.sealed)
	r.txn.Release()
	r.changelog = append(r.changelog, r.sealed...)
	r.committed = r.next
	r.inFlight = false
	r.compare("the database", r.store.committed)
}

func (r *trial) compare(what string, c *Committed) {
	got := map[string]string{}
	for key, value := range c.Scan([]byte{Timed}, []byte{Index + 1}) {
		got[string(key)] = string(value)
	}
	if !maps.Equal(got, r.committed.rows) || c.Clock().Time != r.committed.time {
		r.Fatalf("%s has %q at the time %d, want %q at %d", what, got, c.Clock().Time, r.committed.rows, r.committed.time)
	}
}

func TestStoreEqualsAModel(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := &trial{T: t, chance: rand.New(rand.NewPCG(seed, 0)), db: emptyDB(), committed: model{map[string]string{}, NoTime, NoTime}}
			r.restart()
			for range 300 {
				r.step(0)
				r.txn.Keep()
				if n := r.chance.IntN(50); n == 0 {
					r.restart()
				} else if n < 10 {
					r.commit()
				}
			}
			restored := openCommitted(t, emptyDB(), "s")
			for writes := range slices.Chunk(r.changelog, 1+r.chance.IntN(40)) {
				apply(t, restored, writes)
			}
			r.compare("a restored store", restored)
		})
	}
}

func TestSealHasTheLastWriteOfEachKey(t *testing.T) {
	txn := NewTxn(1000)
	s := txn.Add(openCommitted(t, emptyDB(), "s"))
	a, b := []byte{Rows, 'a'}, []byte{Rows, 'b'}
	s.Put(a, []byte("1"))
	s.Put(b, nil)
	size := txn.Bytes()
	s.Put(a, []byte("22"))
	if txn.Bytes() != size+1 {
		t.Errorf("a value that is one byte longer has changed %d bytes to %d", size, txn.Bytes())
	}
	txn.Keep()
	writes := txn.Seal()[0]
	if len(writes) != 2 || string(writes[0].Value) != "22" || writes[1].Value == nil || txn.Bytes() != 0 {
		t.Errorf("got %q with %d bytes left, want 22 and an empty value", writes, txn.Bytes())
	}
}

func TestStoresOfOneDatabaseAreApart(t *testing.T) {
	db, key := emptyDB(), []byte{Rows, 'k'}
	a, ab := openCommitted(t, db, "a"), openCommitted(t, db, "a\x02")
	at := Checkpoint{Topic: [16]byte{1}, Offset: 7, At: 9}
	for _, c := range []*Committed{a, ab} {
		if err := c.Apply([]Write{{key, []byte(c.Name)}}, 3, at); err != nil {
			t.Fatal(err)
		}
	}
	if err := a.Clear(); err != nil {
		t.Fatal(err)
	}
	cleared, err1 := a.Checkpoint(3)
	kept, err2 := ab.Checkpoint(3)
	if a.Get(key) != nil || string(ab.Get(key)) != ab.Name || cleared != (Checkpoint{}) || kept != at || errors.Join(err1, err2) != nil {
		t.Errorf("after Clear: %q and %q, %v and %v (%v, %v)", a.Get(key), ab.Get(key), cleared, kept, err1, err2)
	}
}

func TestForeignChangelogRecordsAreRefused(t *testing.T) {
	good := Write{[]byte{Rows, 'k'}, []byte("v")}
	for _, w := range []Write{{}, {Key: []byte("order-1")}, {Key: []byte{Timed, 1}}, {Key: checkpointKey(0)}, {clockKey, []byte("x")}} {
		c := openCommitted(t, emptyDB(), "s")
		if err := c.Apply([]Write{good, w}, 0, Checkpoint{}); err == nil || !strings.Contains(err.Error(), "changelog of the store s") {
			t.Errorf("%q: got %v", w, err)
		}
		if c.Get(good.Key) != nil {
			t.Errorf("%q: a part of the batch is stored", w)
		}
	}
}

func TestKeysAreInTheOrderOfTheirTimes(t *testing.T) {
	times := []int64{NoTime, -256, -1, 0, 1, 255, 256, Never}
	for i, at := range times[1:] {
		if key := AppendTime(nil, at); TimeAt(key) != at || bytes.Compare(AppendTime(nil, times[i]), key) >= 0 {
			t.Errorf("%d is %x", at, key)
		}
	}
	long := bytes.Repeat([]byte{1}, 300)
	if part, rest, ok := CutPart(append(AppendPart(nil, long), 'r')); !ok || !bytes.Equal(part, long) || string(rest) != "r" {
		t.Errorf("got %d bytes and %q", len(part), rest)
	}
	if _, _, ok := CutPart([]byte{2, 'a'}); ok {
		t.Error("a part that is cut off is accepted")
	}
	if got := After([]byte{1, 255, 255}); !bytes.Equal(got, []byte{2}) {
		t.Errorf("got %x", got)
	}
}

func TestCheckpointsOfEarlierReleasesAreRead(t *testing.T) {
	for size, want := range map[int]Checkpoint{
		52: {Offset: 7, Last: Fingerprint{Sum: 9}},
		56: {Offset: 7, Last: Fingerprint{Sum: 9}, RecoveryEpoch: 5000},
	} {
		c := openCommitted(t, emptyDB(), "s")
		must(c.Apply(nil, 0, Checkpoint{Offset: 7, Last: Fingerprint{Sum: 9}, RecoveryEpoch: 5000, Cluster: 3}))
		key := c.full(checkpointKey(0))
		stored, err := c.db.Get(key)
		must(err)
		batch := c.db.NewBatch()
		batch.Set(key, stored[:size])
		must(batch.Commit())
		if at, err := c.Checkpoint(0); err != nil || at != want {
			t.Errorf("the checkpoint of %d bytes is %+v, with the error %v", size, at, err)
		}
	}
}
