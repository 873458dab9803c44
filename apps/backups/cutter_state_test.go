package backups

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/persistence/seqset"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

func TestOriginsAreCutAfterTheirCopiers(t *testing.T) {
	for want, streams := range map[string][]string{
		"":         {"A", `{}`, "B", `{"sources":[{"name":"missing"}]}`},
		"A":        {"A", `{}`, "B", `{"mirror":{"name":"A"}}`},
		"AB A":     {"A", `{}`, "B", `{"mirror":{"name":"A"}}`, "C", `{"sources":[{"name":"B"},{"name":"A"}]}`},
		"AB AB AB": {"A", `{"sources":[{"name":"B"}]}`, "B", `{"sources":[{"name":"A"}]}`},
	} {
		var m cut.Metadata
		for pair := range slices.Chunk(streams, 2) {
			m.Topics = append(m.Topics, cut.Topic{Name: pair[0], ID: message.TopicID{pair[0][0]}, Partitions: make([]cut.Partition, 1),
				Configs: map[string]string{"nats.stream": `{"config":` + pair[1] + `}`}})
		}
		var rounds []string
		for _, round := range originRounds(&m) {
			names := ""
			for _, topic := range m.Topics {
				if round[message.PartitionID{Topic: topic.ID}.String()] {
					names += topic.Name
				}
			}
			rounds = append(rounds, names)
		}
		if got := strings.Join(rounds, " "); got != want {
			t.Errorf("%q has the rounds %q, want %q", streams, got, want)
		}
	}
}

func TestCutHasNoRecordsWhoseDeletionsAStreamHasForgotten(t *testing.T) {
	const chunk = seqset.ChunkSequences
	stream := &cut.Topic{Configs: map[string]string{"nats.subjects": "a"}}
	for _, c := range []struct {
		topic                *cut.Topic
		earlier, later, want int64
	}{{&cut.Topic{}, 5, 2 * chunk, 5}, {stream, 0, 0, 0}, {stream, 5, chunk - 2, 5}, {stream, 5, chunk - 1, chunk - 1}, {stream, 5, 2*chunk + 9, 2*chunk - 1}} {
		if got := startOf(&source{topic: c.topic, bounds: cut.Bounds{Start: c.later}}, c.earlier); got != c.want {
			t.Errorf("%+v: the cut starts at %d", c, got)
		}
	}
}

func TestCutOfAShareGroupFollowsTheEndOfItsLog(t *testing.T) {
	s, values := &source{}, map[string][]byte{}
	s.UncleanEpoch = -1
	for _, e := range delivery.New("workers", 7, 3, 100).Changes(nil) {
		values[e.Name] = []byte(e.Value)
	}
	var states partitionStates
	for _, c := range []struct {
		end, want int64
		unclean   int32
	}{{40, 40, -1}, {200, 100, -1}, {300, 100, -1}, {60, 60, -1}, {300, 100, 3}, {300, 0, 4}} {
		s.bounds.End = c.end
		s.UncleanEpoch = c.unclean
		states = states.next(s, storedProgress{shares: storedValues{s.id: values}}, time.Now())
		header := states.all[0].Values[0]
		queues, err := queuesOf(map[string][]byte{string(header.Name): header.Data})
		if err != nil || queues[0].Frontier() != c.want {
			t.Errorf("%+v: the group is at %d, %v", c, queues[0].Frontier(), err)
		}
	}
}
