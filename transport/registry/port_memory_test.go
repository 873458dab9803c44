package registry

import "testing"

func TestFewerBodiesFitWhileMemoryIsExceeded(t *testing.T) {
	p := &Port{bodies: newShares(64), responses: newShares(64), isExceeded: func() bool { return true }}
	if small, large := p.bodyWeight(2), p.bodyWeight(20); small != 16 || large != 32 {
		t.Errorf("the weights are %d and %d", small, large)
	}
	first, second := p.bodies.tryTake("a", 32), p.bodies.tryTake("a", 1)
	if use := p.MemoryUse(); first != nil || second == nil || use.Bytes != 32 || use.BytesMax != 128 || use.Waits != 1 {
		t.Errorf("%v, %v, %+v", first, second, use)
	}
}
