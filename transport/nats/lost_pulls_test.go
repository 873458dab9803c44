package nats

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/nats/pulls"
)

func TestPullAheadOfTheMetadataEndsWithItsLeader(t *testing.T) {
	l, publish := secured(t)
	root, _ := client(t, l, "root")
	_, servingErr := root.SubscribeSync(pullPrefix + "fresh.*")
	inbox, err := root.SubscribeSync(root.NewInbox())
	if err := errors.Join(servingErr, err); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(root.PublishRequest(pullPrefix+"fresh.c", inbox.Subject, nil), root.Flush()); err != nil {
		t.Fatal(err)
	}
	id := message.PartitionID{Topic: message.TopicID{2}}
	publish(&message.TopicRecord{Name: "fresh", ID: id.Topic}, &message.PartitionRecord{Partition: id})
	l.bridge.noteLeader(pulls.Leader{Stream: "fresh", Node: 2, Epoch: 1}.Subject())
	if m, err := inbox.NextMsg(time.Minute); err != nil || m.Header.Get("Status") != "409" {
		t.Fatalf("got %v, %v, want the status 409", m, err)
	}
}
