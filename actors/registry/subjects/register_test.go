package subjects

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
)

// history applies decisions to a catalog, an hour apart.
type history struct {
	t          *testing.T
	editor     *catalog.Editor
	millis     int64
	lostMillis int64
}

func newHistory(t *testing.T) *history { return &history{t: t, editor: catalog.Empty().Edit()} }

func (h *history) rules() Rules {
	return Rules{Catalog: h.editor.Catalog(), Parser: parse.NewCache(1 << 20), LostMillis: h.lostMillis,
		NowMillis: h.millis}
}

func (h *history) change(c Change) any {
	h.t.Helper()
	h.millis += 3_600_000
	d, err := h.rules().Decide(&c)
	if err != nil {
		h.t.Fatal(err)
	}
	for _, r := range d.Records {
		if err := h.editor.Apply(r, 0, h.millis); err != nil {
			h.t.Fatal(err)
		}
	}
	return d.Response
}

// register registers a primitive type of Avro, and returns its ID.
func (h *history) register(subject, typ string) int32 {
	h.t.Helper()
	return *h.change(Change{Action: Register, Subject: subject, Schema: &Proposal{Text: `"` + typ + `"`}}).(Entity).ID
}

func TestIDsLeaveOneGapAfterEachLoss(t *testing.T) {
	for name, lose := range map[string]func(*history){
		"a restore": func(h *history) { h.lostMillis = h.millis + 1 },
		"damage":    func(h *history) { h.editor.SkipDamage() },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHistory(t)
			h.register("a", "int")
			lose(h)
			h.change(Change{Action: DeleteSubject, Subject: "a"})
			if id := h.register("a", "int"); id != 1 { // it renews the only version with the last ID
				t.Errorf("a known schema gets the ID %d", id)
			}
			first := h.register("b", "long")
			h.change(Change{Action: DeleteVersion, Subject: "b", Version: 1})
			second := h.register("c", "float")
			h.change(Change{Action: DeleteSubject, Subject: "c"})
			h.change(Change{Action: DeleteSubject, Subject: "c", Permanent: true})
			if third := h.register("d", "double"); first <= lostIDsMin || third != first+2 {
				t.Errorf("the IDs are %d, %d and %d", first, second, third)
			}
			if id := h.register(":.other:a", "int"); id <= lostIDsMin {
				t.Errorf("a context that may have been lost begins with the ID %d", id)
			}
			lose(h)
			if id := h.register("e", "bytes"); id <= first+lostIDsMin {
				t.Errorf("a second loss gives the ID %d after %d", id, first)
			}
		})
	}
}

func TestTwoRestoresOfOneBackupLeaveDifferentGaps(t *testing.T) {
	h := newHistory(t)
	h.register("a", "int")
	backup := h.editor.Catalog()
	h.lostMillis = h.millis + 1
	h.register("b", "long")
	lost := h.register("c", "float")
	h.editor = backup.Edit()
	h.lostMillis = h.millis + 1
	if id := h.register("d", "double"); id <= lost {
		t.Errorf("the second restore gives the ID %d, and the first has reached %d", id, lost)
	}
}
