package link

import (
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestAQueueKeepsItsOrderWhileItReusesMemory(t *testing.T) {
	var q messageQueue
	random := rand.New(rand.NewPCG(1, 1))
	pushed, popped := 0, 0
	for range 500 {
		for range random.IntN(1 << random.IntN(13)) {
			q.push(Message{Body: []byte(strconv.Itoa(pushed))})
			pushed++
		}
		for range min(pushed-popped, random.IntN(1<<random.IntN(15))) {
			if got := string(q.waiting[0].Body); got != strconv.Itoa(popped) {
				t.Fatalf("message %d is %q", popped, got)
			}
			q.pop()
			popped++
		}
		if len(q.waiting) != pushed-popped || cap(q.room) > keptMessagesMax {
			t.Fatalf("%d of %d messages wait, with room for %d", len(q.waiting), pushed-popped, cap(q.room))
		}
	}
}
