package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRestartedStreamsKeepTheirState(t *testing.T) {
	w := newWorld(t, nil)
	w.setStreamsTopics(4)
	var joined []*streamsResponse
	for i, partitions := range [][]int32{{1, 2}, {0, 3}} {
		id := string(rune('a' + i))
		q := streamsJoin(id, id, wordCount())
		q.Version = 1
		for _, p := range partitions {
			q.TaskOffsets = append(q.TaskOffsets, kmsg.TaskOffset{SubtopologyID: "1", Partition: p, Offset: 5000})
		}
		joined = append(joined, w.streamsBeat(q))
	}
	w.pass(3 * time.Second)
	expect(t, "the first instance", activeOf(w.streamsBeat(following(joined[0]))), "0_0 0_2 1_1 1_2")
	expect(t, "the second instance", activeOf(w.streamsBeat(following(joined[1]))), "0_1 0_3 1_0 1_3")
}
