package usage

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

func TestLedgersFollowTheMemoryLimit(t *testing.T) {
	l := setting.Layers{Static: setting.NewValues(map[string]string{"transaction.state.max.bytes": "5000000"})}
	n := New(l, 1<<30)
	n.Resize(l, 256<<20)
	groups, ids, indexes := n.Groups.Limit().Bytes, n.TransactionalIDs.Limit().Bytes, n.StreamIndexes.Use().BytesMax
	if groups != 32<<20 || ids != 5_000_000 || indexes != 64<<20 {
		t.Errorf("groups have %d bytes, transactional IDs %d, and indexes %d", groups, ids, indexes)
	}
}
