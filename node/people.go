package node

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

const (
	// namesInterval is the least time between two requests of a node to store readable names.
	namesInterval = 500 * time.Millisecond
	namesTimeout  = 5 * time.Second
)

// storeNames has the controller store the readable names in the tokens of this node's clients,
// until the node is closed. Every node then knows them, also after a restart.
func (n *Node) storeNames() {
	for {
		select {
		case <-n.closed:
			return
		case <-time.After(namesInterval):
		}
		img := n.currentImage()
		if n.closing.Load() || img == nil || img.Level() < message.MessageLevel(&message.NotePeople{}) {
			continue
		}
		n.audit.Roster().StoreNames(func(people []message.Person) bool {
			answer := ask(n.stage, message.ControllerAt(n.config.ID), &message.NotePeople{People: people}, namesTimeout)
			results, isAnswered := answer.(*message.Results)
			return isAnswered && len(results.Problems) == 1 && results.Problems[0].Code == message.OK
		})
	}
}
