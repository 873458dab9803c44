package main

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/sdk/admin"
)

// moveResult is the result of a command as JSON.
type moveResult struct {
	// Node is the node whose replicas move, absent if the command was not about a node.
	Node  *int32             `json:"node,omitempty"`
	Moves []admin.MoveResult `json:"moves"`
	Done  bool               `json:"done"` // the command has waited until all replicas have moved
}

// refusedMoves returns an error if a move is refused.
func refusedMoves(results []admin.MoveResult) error {
	refused := slices.DeleteFunc(slices.Clone(results), func(r admin.MoveResult) bool { return r.Err == nil })
	if len(refused) == 0 {
		return nil
	}
	first := refused[0]
	return fmt.Errorf("%d of %d moves are refused, the first is %s/%d: %v",
		len(refused), len(results), first.Topic, first.Partition, first.Err)
}
