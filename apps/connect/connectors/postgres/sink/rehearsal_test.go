//go:build integration

package sink

import (
	"fmt"
	"strings"
)

func testBadRecordsAddNoColumns(f *fixture) {
	var wide strings.Builder
	for i := range 1590 {
		fmt.Fprintf(&wide, `,"f%d":"some text"`, i)
	}
	for _, mode := range []string{"insert", "upsert"} {
		d := f.open(mode+"s", "auto.create=true", "auto.evolve=true", "insert.mode="+mode, "pk.mode=record_value", "pk.fields=i")
		d.wantRejected(plain(`{"i":0`+wide.String()+"}"), "too big")
		f.must(d.try(plain(`{"i":1}`), plain(`{"i":"bad","zip":true}`), plain(`{"i":2`+wide.String()+"}"), plain(`{"i":3,"zip":"AB1"}`)))
		f.want("SELECT * FROM "+mode+"s ORDER BY i", "1|NULL;3|AB1")
		if len(d.rejected) != 2 {
			f.Errorf("%v are rejected, want two records", d.rejected)
		}
	}
}
