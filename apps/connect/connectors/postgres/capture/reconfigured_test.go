//go:build integration

package capture

import "fmt"

func testChangedSettings(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY)")
	for _, skipped := range []string{"t", "u,d"} {
		r.start("skipped.operations=" + skipped)
		r.drain()
	}
	r.equal(fmt.Sprint(r.detail("missing deletes")), "<nil>")
	r.start("skipped.operations=u", "transforms.k.type=ExtractField$Key", "key.converter=StringConverter")
	r.drain()
	for _, want := range []string{"skipped.operations was u,d", "the new transforms", "key.converter has changed"} {
		r.contains(fmt.Sprint(r.offsets[0].Position["missing_deletes"]), want)
	}
}
