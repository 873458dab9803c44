package backups

import (
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

// A stream that sources or mirrors another one continues after the last sequence of which it has a
// copy. If its origin ended before that in a cut, it would skip the origin's next messages after a
// failover. So the ends of streams are read in rounds, and an origin's in a later one.

// originRoundsMax limits the further rounds, since commits wait for them and streams can copy in a
// circle.
const originRoundsMax = 3

// originRounds returns the partitions whose ends are read again in each further round, by the texts
// of their ids.
func originRounds(m *cut.Metadata) (rounds []map[string]bool) {
	byName, copiers := map[string]*cut.Topic{}, map[*cut.Topic]bool{}
	for i := range m.Topics {
		byName[m.Topics[i].Name] = &m.Topics[i]
		copiers[&m.Topics[i]] = true
	}
	for range originRoundsMax {
		origins, round := map[*cut.Topic]bool{}, map[string]bool{}
		for t := range copiers {
			for _, name := range originsOf(t) {
				topic, _ := config.TopicOf(name)
				if origin := byName[topic]; origin != nil {
					origins[origin] = true
				}
			}
		}
		for t := range origins {
			for i := range t.Partitions {
				round[message.PartitionID{Topic: t.ID, Index: int32(i)}.String()] = true
			}
		}
		if len(round) == 0 {
			break
		}
		rounds = append(rounds, round)
		copiers = origins
	}
	return rounds
}

// originsOf returns the names of the streams that a topic's stream copies.
func originsOf(t *cut.Topic) (names []string) {
	c := setting.ParseStream(t.Configs["nats.stream"]).Config
	if c.Mirror != nil {
		names = append(names, c.Mirror.Name)
	}
	for _, from := range c.Sources {
		names = append(names, from.Name)
	}
	return names
}
