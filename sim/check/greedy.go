package check

// Invariants of worlds with a greedy client.
var (
	OthersAreServed = invariant("others-are-served",
		"Beside a greedy client, every other client gets each response within the bound, and keeps its connections.")
	SharesAreReturned = invariant("shares-are-returned", "Clients that have left hold none of a node's memory.")
)
