package kafka

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// Some changes harm only a topic that has records. The controller has no logs, so the connection
// asks the partitions' leaders before it passes such a change on.

const (
	// atStakeTimeout is how long leaders get to answer. Those of a new topic may still be starting.
	atStakeTimeout = 3 * time.Second
	atStakeBackoff = 20 * time.Millisecond
)

// hasSafeguards reports whether the node refuses changes that Kafka allows, if they harm records.
func hasSafeguards(r *Request) bool { return r.Layers().Bool(setting.Safeguards) }

// findWritten calls then with the name of one of the topics that has had records, or of which that
// stays unknown; empty if there is none.
func findWritten(c stage.Context, r *Request, topics []*image.Topic, then func(c stage.Context, topic string)) {
	var unknown []message.PartitionID
	for _, t := range topics {
		for i := range int32(len(t.Partitions)) {
			unknown = append(unknown, t.PartitionID(i))
		}
	}
	s := &writtenSearch{r: r, unknown: unknown, end: c.Now().Add(atStakeTimeout), then: then}
	s.askLeaders(c)
}

// writtenSearch is the state of findWritten.
type writtenSearch struct {
	r       *Request
	unknown []message.PartitionID
	written string
	// doubted is the topic of a partition that is still unknown.
	doubted string
	end     time.Time
	then    func(c stage.Context, topic string)
}

func (s *writtenSearch) askLeaders(c stage.Context) {
	r, asked := s.r, s.unknown
	r.Image = r.conn.latestImage(c, r.Image)
	s.unknown = nil
	all := newFanIn(s.answered)
	for _, id := range asked {
		t, p := r.Image.Partition(id)
		if p == nil {
			continue
		}
		if p.Leader == message.NoNode {
			s.doubt(t, id)
			continue
		}
		all.pending++
		r.Ask(c, message.PartitionAt(p.Leader, id), &message.ReadHighWatermark{}, atStakeTimeout,
			func(c stage.Context, answer any) {
				if m, _ := answer.(*message.HighWatermarkRead); m == nil || m.Offset < 0 {
					s.doubt(t, id)
				} else if m.Offset > 0 {
					s.written = t.Name
				}
				all.arrived(c)
			})
	}
	all.allAsked(c)
}

func (s *writtenSearch) doubt(t *image.Topic, id message.PartitionID) {
	s.unknown = append(s.unknown, id)
	s.doubted = t.Name
}

func (s *writtenSearch) answered(c stage.Context) {
	switch {
	case s.written != "" || len(s.unknown) == 0:
		s.then(c, s.written)
	case c.Now().Before(s.end):
		s.r.After(c, atStakeBackoff, s.askLeaders)
	default:
		s.then(c, s.doubted)
	}
}

// guardOmissions takes out the resources of a legacy AlterConfigs that would lose records because
// the request omits a setting, and so resets it.
func guardOmissions(c stage.Context, r *Request, ask *message.AlterConfigs,
	refuse func(message.Resource, message.Problem), then func(c stage.Context)) {
	refused, isAsked := map[message.Resource]message.Problem{}, map[message.Resource]bool{}
	all := newFanIn(func(c stage.Context) {
		ask.Resources = slices.DeleteFunc(ask.Resources, func(a message.AlterResource) bool {
			p, isRefused := refused[a.Resource]
			if isRefused {
				refuse(a.Resource, p)
			}
			return isRefused
		})
		then(c)
	})
	for i := 0; ask.Replace && hasSafeguards(r) && i < len(ask.Resources); i++ {
		a := ask.Resources[i]
		if isAsked[a.Resource] { // the controller refuses both
			continue
		}
		isAsked[a.Resource] = true
		omitted, topics := r.Image.HarmfulOmission(&a, r.Layers())
		all.pending++
		findWritten(c, r, topics, func(c stage.Context, topic string) {
			if topic != "" {
				refused[a.Resource] = message.Problem{Code: message.PolicyViolation, Message: "AlterConfigs resets " +
					"the settings that it omits, and without " + omitted + " records would be deleted. Name " + omitted +
					" in the request, or use IncrementalAlterConfigs."}
			}
			all.arrived(c)
		})
	}
	all.allAsked(c)
}
