package metadata

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// streamCluster has one node, and takes settings as NAME=VALUE, or NAME to unset one.
type streamCluster struct{ *mixedCluster }

func newStreamCluster(t *testing.T) streamCluster {
	c := streamCluster{newMixedCluster(t, 1)}
	c.start(1, 0)
	c.ask(&Unfence{Node: 1, Epoch: c.image.Broker(1).Epoch})
	return c
}

func (c streamCluster) set(topic string, settings ...string) {
	c.t.Helper()
	if c.image.Topic(topic) == nil {
		c.ask(&message.CreateTopics{Topics: []message.NewTopic{{Name: topic, Partitions: 1, ReplicationFactor: 1}}})
	}
	r := message.AlterResource{Resource: message.Resource{Kind: message.ResourceTopic, Name: topic}}
	for _, s := range settings {
		op := message.ConfigOp{Name: s, Op: int8(setting.Delete)}
		if name, value, ok := strings.Cut(s, "="); ok {
			op = message.ConfigOp{Name: name, Value: &value}
		}
		r.Ops = append(r.Ops, op)
	}
	if p := c.ask(&message.AlterConfigs{Resources: []message.AlterResource{r}}).(*message.Results).Problems[0]; p.Code != message.OK {
		c.t.Fatal(p)
	}
}

func (c streamCluster) remove(topic string) {
	c.ask(&message.DeleteTopics{Topics: []message.TopicRef{{Name: topic}}})
}

func (c streamCluster) wantHistory(topic, want string) {
	c.t.Helper()
	if got := c.image.Config(message.ResourceTopic, topic)[setting.NATSHistory]; got != want {
		c.t.Errorf("the history of %s is %q, want %q", topic, got, want)
	}
}

const (
	ownStream = `nats.stream={"config":{}}`
	copyOfPay = `nats.stream={"config":{"sources":[{"name":"pay","subject_transforms":[{"src":"pay.>","dest":"t.>"}]}]}}`
)

func TestHistoryHasWhatAStreamLoses(t *testing.T) {
	c := newStreamCluster(t)
	c.set("pay", ownStream, "nats.subjects=pay.a")
	c.set("pay", "nats.subjects=pay.*", "retention.ms=5")
	c.wantHistory("pay", "")
	c.set("pay", "nats.subjects=pay.b")
	c.wantHistory("pay", "pay.*")
	c.ask(&message.AlterConfigs{Replace: true, Resources: []message.AlterResource{{Resource: message.Resource{Kind: message.ResourceTopic, Name: "pay"}}}})
	c.wantHistory("pay", "pay.*")
	c.set("pay", setting.NATSHistory)
	c.wantHistory("pay", "")
	c.set("pay", "nats.subjects", "nats.stream")
	c.wantHistory("pay", "pay.b")
	c.set("pay", "nats.subjects=new.>", "nats.prefix=new.")
	c.wantHistory("pay", "pay.b,pay.> new.>")
	c.remove("pay")
	c.set("pay", "nats.subjects=other.>")
	c.wantHistory("pay", "")
}

func TestHistoryOfCopiesOutlastsTheirOrigin(t *testing.T) {
	for _, one := range []struct {
		change func(c streamCluster)
		want   string
	}{
		{func(c streamCluster) { c.remove("pay") }, "pay.>,pay.eu"},
		{func(c streamCluster) { c.set("pay", "nats.subjects", "nats.stream") }, "pay.>,pay.eu"},
		{func(c streamCluster) { c.set("pay", setting.NATSHistory) }, "pay.>,pay.eu"},
		{func(c streamCluster) { c.set("copy", ownStream) }, "pay.>,pay.eu,t.>,pay.> t.>"},
	} {
		c := newStreamCluster(t)
		c.set("copy", copyOfPay)
		c.set("pay", ownStream, "nats.subjects=pay.>")
		c.set("pay", "nats.subjects=pay.eu")
		c.wantHistory("copy", "")
		one.change(c)
		c.wantHistory("copy", one.want)
	}
}

func TestHistoryIsBounded(t *testing.T) {
	c := newStreamCluster(t)
	for i := range 11 {
		c.set("pay", ownStream, fmt.Sprintf("nats.subjects=pay.%01000d", i))
	}
	c.wantHistory("pay", "pay.>")
}
