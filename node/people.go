package node

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/audit"
)

const (
	// namesInterval is the least time between two requests of a node to store readable names.
	namesInterval = 500 * time.Millisecond
	namesTimeout  = 5 * time.Second
)

// storeNames has the controller store the readable names in the tokens of a node's clients,
// until the node is closed. Every node then knows them, also after a restart.
func storeNames(s stage.Stage, roster *audit.Roster, closed <-chan struct{}) {
	for {
		select {
		case <-closed:
			return
		case <-time.After(namesInterval):
		}
		img, _ := s.Published(message.BrokerAt(s.Node())).(*image.Image)
		if img == nil || img.Level() < message.MessageLevel(&message.NotePeople{}) {
			continue
		}
		roster.StoreNames(func(people []message.Person) bool {
			answer := ask(s, message.ControllerAt(s.Node()), &message.NotePeople{People: people}, namesTimeout)
			results, isAnswered := answer.(*message.Results)
			return isAnswered && len(results.Problems) == 1 && results.Problems[0].Code == message.OK
		})
	}
}
