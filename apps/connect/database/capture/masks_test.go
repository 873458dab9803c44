package capture

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestMasksLetNothingThrough(t *testing.T) {
	const mask = "column.mask.with.2.chars=shop.a."
	for settings, want := range map[string]string{
		mask + "note":                      "<nil>",
		mask + "n.*":                       "shop.a.number is no text column",
		mask + "n.* accept.loss=.*":        "shop.a.number is no text column",
		mask + "n.* table.sync=true":       "shop.a.number is no text column",
		mask + "n.* strict.masks=false":    "<nil>",
		mask + "number strict.masks=false": "shop.a.number is no text column",
		mask + "id":                        "record keys would show it",
		mask + "id strict.masks=false":     "<nil>",
		mask + "email":                     "shop.a.lower is computed from the masked column email",
		mask + "email table.sync=true":     "shop.a.lower is computed from the masked column email",
		mask + "(email|lower|domain)":      "<nil>",

		mask + "email column.exclude.list=shop.a.lower":          "shop.a.domain is computed",
		mask + "email column.exclude.list=shop.a.(lower|domain)": "<nil>",
		"column.truncate.to.1.chars=shop.a.(id|email)":           "<nil>",
	} {
		table := &Table{Schema: "shop", Name: "a", Key: []int{0}}
		for _, name := range []string{"id", "note", "email", "lower", "domain"} {
			table.Columns = append(table.Columns, &Column{Name: name, Codec: TextCodec(""), IsText: true, Length: 9,
				Inputs: map[string][]string{"lower": {"email"}, "domain": {"lower"}}[name]})
		}
		table.Columns = append(table.Columns, &Column{Name: "number", Codec: NewCodec(connect.TypeInt64, "", nil)})
		o := newTestOptions(t, settings)
		err := o.Prepare(table)
		if o.Bool("table.sync") {
			_, ofShape := table.SyncShape(func(int) string { return "text" })
			err = cmp.Or(err, ofShape)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", settings, err, want)
		}
	}
}
