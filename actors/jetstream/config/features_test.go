package config

import "testing"

func TestArmsStoredHeaders(t *testing.T) {
	const (
		plain   = `{"config":{}}`
		rollup  = `{"config":{"allow_rollup_hdrs":true}}`
		updated = `{"config":{"allow_rollup_hdrs":true},"earlier":[{"last":[3]}]}`
	)
	for change, want := range map[[2]string]bool{
		{"", plain}: false, {rollup, rollup}: false, {updated, updated}: false, {updated, plain}: false, {updated, ""}: false,
		{"", rollup}: true, {plain, rollup}: true, {updated, rollup}: true,
		{rollup, `{"config":{"allow_msg_schedules":true}}`}: true,
		{plain, `{"earlier":[{"rollup":true,"last":[3]}]}`}: true,
	} {
		if got := ArmsStoredHeaders(change[0], change[1]); got != want {
			t.Errorf("from %s to %s: %t", change[0], change[1], got)
		}
	}
}
