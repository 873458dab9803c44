package objstore

import (
	"testing"
	"testing/synctest"
	"time"
)

// startNode starts a process of the same node.
func startNode(t *testing.T, m *Memory, epoch int64, incarnation uint64) *TwinGuard {
	g := &TwinGuard{Guard: guardOf(m, "c", "topics/x"),
		Self:       func() *Start { return &Start{epoch, incarnation, time.Second} },
		Registered: func() (uint64, error) { return incarnation, nil }}
	must(t, m.Put("topics/x", nil))
	must(t, g.Check())
	must(t, g.Watch())
	return g
}

func TestNeitherTwinDeletes(t *testing.T) {
	for epoch := int64(4); epoch <= 6; epoch++ {
		synctest.Test(t, func(t *testing.T) {
			m := &Memory{}
			original := startNode(t, m, 5, 1)
			must(t, original.Delete("topics/x"))
			twin := startNode(t, m, epoch, 2)
			if twin.Delete("topics/x") == nil {
				t.Errorf("a twin with the epoch %d deletes at once", epoch)
			}
			must(t, original.Watch())
			time.Sleep(time.Minute)
			wantError(t, twin.Delete("topics/x"), ErrCopied)
			wantError(t, original.Delete("topics/x"), ErrCopied)

			must(t, m.Delete(CopiedName)) // the twin has ended
			time.Sleep(time.Minute)
			must(t, original.Delete("topics/x"))
		})
	}
}

func TestARestartIsNoTwin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = ClaimPrefix + "start-0"
		m := &Memory{}
		replaced := startNode(t, m, 5, 1)
		lateWrite, _ := m.Bytes(name)
		next := startNode(t, m, 6, 2)
		replaced.Registered = next.Registered
		if replaced.Watch() == nil {
			t.Error("the replaced process takes the store back")
		}
		must(t, m.Put(name, lateWrite))
		wantError(t, next.Delete("topics/x"), ErrUnconfirmed)
		time.Sleep(twinIntervals * time.Second)
		must(t, next.Delete("topics/x"))
	})
}
