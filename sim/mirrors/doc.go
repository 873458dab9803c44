// Package mirrors has the simulation of a failover and a failback between two clusters. Each node
// runs the real apps/mirror, and the programs use franz-go, all on the clock of package bubble.
//
//	go test -tags synctests ./sim/mirrors -seeds 1000 -timeout 0
//
// A seed determines the clusters, the story and the faults. Go's scheduler and the order of maps
// shift the events within it, so a failure can need several runs to return: use -count.
package mirrors
