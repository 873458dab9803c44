package subjects

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
)

func TestIDsLeaveOneGapAfterALoss(t *testing.T) {
	const hour = 3_600_000
	parser, offset := parse.NewCache(1<<20), int64(0)
	register := func(e *catalog.Editor, text string, millis, lostMillis int64) int32 {
		rules := Rules{Catalog: e.Catalog(), Parser: parser, LostMillis: lostMillis}
		d, err := rules.Decide(&Change{Action: Register, Subject: text, Schema: &Proposal{Text: `"` + text + `"`}})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range d.Records {
			offset++
			e.Apply(r, offset, millis)
		}
		return *d.Response.(Entity).ID
	}
	backup := catalog.Empty().Edit()
	register(backup, "int", hour, 0)
	first, second := backup.Catalog().Edit(), backup.Catalog().Edit()
	gap := register(first, "long", 3*hour, 2*hour)
	next := register(first, "float", 3*hour, 2*hour)
	again := register(second, "double", 5*hour, 4*hour)
	if gap <= lostIDsMin || next != gap+1 || again <= next {
		t.Errorf("the IDs are %d and %d after a restore, and %d after another", gap, next, again)
	}
}
