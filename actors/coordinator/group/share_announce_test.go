package group

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// announced returns the topics of the last request to the controller since the last call.
func (w *world) announced() string {
	topics := "no request"
	for _, a := range w.asks {
		if m, ok := a.Message.(*message.SetQueueTopics); ok {
			topics = strings.Join(m.Topics, " ")
		}
	}
	w.asks = nil
	return topics
}

func TestTheMetadataGetsTheTopicsOfAQueue(t *testing.T) {
	w := newWorld(t, nil)
	w.apply(&message.FeatureRecord{Name: message.LevelFeature, Level: int16(message.Level8)})
	w.image.Leader = 1
	set := func(kind message.ResourceKind, key string, value *string) {
		w.apply(&message.ConfigRecord{Resource: message.Resource{Kind: kind, Name: "g"}, Key: key, Value: value})
		w.took(w.groups.TopicsChanged(w.now, nil, nil))
	}
	w.register(w.setTopic("t", 1))
	set(message.ResourceGroup, setting.DeadLetterTopic, new("dlq.t"))
	expect(t, "with a dead-letter topic", w.announced(), "t")
	w.pass(time.Second)
	expect(t, "after a lost request", w.announced(), "t")
	set(message.ResourceQueue, "t", new("true"))
	w.pass(time.Minute)
	w.failOver()
	expect(t, "once it is recorded", w.announced(), "no request")
	set(message.ResourceGroup, setting.DeadLetterTopic, nil)
	expect(t, "with the implied dead-letter topic", w.announced(), "no request")
	w.pass(6 * 24 * time.Hour)
	w.failOver()
	expect(t, "after six days without members", w.announced(), "no request")
	w.pass(25 * time.Hour)
	expect(t, "after a week", w.announced(), "")
}
