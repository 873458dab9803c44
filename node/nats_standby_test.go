package node

import (
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A node without nats.listener has a server only once it has a stream, and admits no client there.
func TestStandbyAdmitsNobody(t *testing.T) {
	r := newTrio(t)
	settings := founding(r)
	settings[1] = append([]string{"nats.listener=127.0.0.1:0"}, settings[1]...)
	nodes, failed := r.start(settings)
	defer r.stop(nodes)
	if err := errors.Join(failed[1], failed[2], failed[3]); err != nil {
		t.Fatal(err)
	}
	imageOf(t, nodes[1], 3)
	client := must[*kgo.Client](t)(kgo.NewClient(kgo.SeedBrokers(nodes[1].Kafka())))
	defer client.Close()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{2}}},
		Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: "nats.subjects", Value: new("t.>")}}}}
	must[*kmsg.CreateTopicsResponse](t)(create.RequestWith(t.Context(), client))
	conn := must[*nats.Conn](t)(nats.Connect("nats://" + nodes[1].NATS()))
	defer conn.Close()
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		_, err := conn.Request("t.a", nil, time.Second)
		if err == nil {
			break
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}

	if nodes[3].natsToClose() != nil {
		t.Error("a node without streams has started a server")
	}
	stranger, err := nats.Connect("nats://" + nodes[2].natsToClose().Addr())
	if !errors.Is(err, nats.ErrAuthorization) {
		stranger.Close()
		t.Errorf("a client of the standby: %v", err)
	}
}
