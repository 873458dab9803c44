package web

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"sync"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// receipt identifies a delivery by digests of its ID and its body. Both are empty without an ID.
type receipt struct {
	id, content string
	// sequence counts the deliveries with an ID, from 1.
	sequence int64
}

func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:16])
}

// window remembers the last deliveries. Each is committed with its record as the offset of a slot,
// which a later one overwrites.
type window struct {
	size int

	mu      sync.Mutex
	pending map[string]*delivery
	durable map[string]receipt
	// slots has the ID in each slot.
	slots    map[int64]string
	sequence int64
	// surplus deletes the slots of an earlier, larger window.
	surplus []connect.Offset
}

func loadWindow(offsets []connect.Offset, size int) *window {
	w := &window{size: size, pending: map[string]*delivery{}, durable: map[string]receipt{}, slots: map[int64]string{}}
	for _, o := range offsets {
		r := receipt{o.Position.Text("id"), o.Position.Text("body"), o.Position.Int("sequence")}
		slot := o.Partition.Int("slot")
		if slot >= int64(size) {
			w.surplus = append(w.surplus, connect.Offset{Partition: o.Partition})
			continue
		}
		w.slots[slot] = r.id
		w.durable[r.id] = r
		w.sequence = max(w.sequence, r.sequence)
	}
	return w
}

// begin returns the first delivery with the ID of d, which is d if it is new.
func (w *window) begin(d *delivery) *delivery {
	if d.id == "" {
		return d
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if r, isDurable := w.durable[d.id]; isDurable {
		first := &delivery{receipt: r, answer: answer{status: http.StatusOK}, done: make(chan struct{})}
		close(first.done)
		return first
	}
	if w.pending[d.id] == nil {
		w.pending[d.id] = d
	}
	return w.pending[d.id]
}

// assign returns the offsets to commit with a delivery.
func (w *window) assign(d *delivery) []connect.Offset {
	w.mu.Lock()
	defer w.mu.Unlock()
	offsets := w.surplus
	w.surplus = nil
	if d.id == "" {
		return offsets
	}
	w.sequence++
	d.sequence = w.sequence
	return append(offsets, connect.Offset{Partition: connect.Fields{"slot": d.sequence % int64(w.size)},
		Position: connect.Fields{"id": d.id, "body": d.content, "sequence": d.sequence}})
}

// finish answers a delivery. If it is unknown whether the record is durable, the task ends, and
// the next one finds that in the offsets.
func (w *window) finish(d *delivery, a answer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.pending, d.id)
	if d.id != "" && a.status == http.StatusOK {
		slot := d.sequence % int64(w.size)
		delete(w.durable, w.slots[slot])
		w.slots[slot] = d.id
		w.durable[d.id] = d.receipt
	}
	d.answer = a
	close(d.done)
}
