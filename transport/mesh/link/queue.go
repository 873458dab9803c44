package link

// keptMessagesMax bounds the room that an empty queue keeps.
const keptMessagesMax = 1024

// messageQueue is a queue that uses its memory again whenever it has become empty.
type messageQueue struct {
	waiting []Message
	room    []Message // of length 0
}

func (q *messageQueue) push(m Message) {
	before := q.waiting
	q.waiting = append(q.waiting, m)
	if len(before) == cap(before) {
		clear(before) // the room would keep their buffers alive
	}
	if n := cap(q.waiting); n > cap(q.room) && n <= keptMessagesMax {
		q.room = q.waiting[:0]
	}
}

func (q *messageQueue) pop() {
	q.waiting[0] = Message{}
	q.waiting = q.waiting[1:]
	if len(q.waiting) == 0 {
		q.waiting = q.room
	}
}
