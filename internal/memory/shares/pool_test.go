package shares

import (
	"fmt"
	"testing"
)

func TestHoldersThatAllWantMoreGetEqualParts(t *testing.T) {
	p := NewPool(StreamIndexes, 110*mib)
	var all []*Holding
	for range 10 {
		all = append(all, p.NewHolding())
	}
	for range 100 {
		for i, h := range all {
			h.Set(fmt.Sprint("topic-", i%2), h.Allowed())
			if u := p.Use(); u.Bytes > u.BytesMax+10*256<<10 {
				t.Fatalf("%d bytes are held of %d", u.Bytes, u.BytesMax)
			}
		}
	}
	for i, h := range all {
		if got := h.Allowed(); got < 9*mib || got > 11*mib {
			t.Errorf("holder %d gets %d bytes", i, got)
		}
	}
	if u := p.Use(); len(u.Holders) != 2 || u.Holders[0].Bytes+u.Holders[1].Bytes != u.Bytes {
		t.Errorf("use: %+v", u)
	}
	for _, h := range all {
		h.Set("", 0)
	}
	if u := p.Use(); u.Bytes != 0 || len(u.Holders) != 0 {
		t.Errorf("after all have ended: %+v", u)
	}
}
