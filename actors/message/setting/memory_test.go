package setting

import (
	"testing"

	"github.com/troupe-broker/troupe/internal/memory/shares"
)

func TestAGivenValueReplacesAShare(t *testing.T) {
	const limit = 256 << 20
	for _, s := range shares.Node {
		if got := (Layers{}).Share(s, limit); got != s.Of(limit) {
			t.Errorf("%s has %d bytes by default", s.Name, got)
		}
		if s.Setting == "" {
			continue
		}
		given := map[string]string{s.Setting: "134217728"}
		for _, l := range []Layers{{Static: NewValues(given)}, {Cluster: given}} {
			if got := l.Share(s, limit); got != 128<<20 {
				t.Errorf("%s has %d bytes although 128 MiB are set", s.Name, got)
			}
		}
	}
	automatic := Layers{Static: NewValues(map[string]string{"queued.max.request.bytes": "-1"})}
	if got := automatic.Share(shares.Requests, limit); got != limit/4 {
		t.Errorf("-1 gives %d bytes", got)
	}
}
