package chaos

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/node"
)

// Plan describes the brokers and their faults. The zero Plan has three nodes without faults.
type Plan struct {
	// Nodes is the number of nodes, 3 by default.
	Nodes int
	// Seeds is how many seeds are run, from 1 on, until one fails; 1 by default.
	Seeds int
	// Faults is how many faults each seed draws. They follow one another.
	Faults int
	// Kinds are the faults to draw from; nil for all.
	Kinds []Fault
	// During is the time over which the faults are spread, 20 s by default.
	During time.Duration
	// Limit is how long the function may take, 10 min by default. Like During it is virtual time.
	Limit time.Duration
	// Settings are broker settings, for example "num.partitions".
	Settings map[string]string
}

// nodesMax is the largest cluster of a plan.
const nodesMax = 9

// check returns what is wrong with a plan.
func (p *Plan) check() error {
	if p.Nodes < 1 || p.Nodes > nodesMax {
		return fmt.Errorf("a cluster of %d nodes: choose 1 to %d", p.Nodes, nodesMax)
	}
	if p.Faults < 0 || p.During < time.Duration(p.Faults)*time.Millisecond {
		return fmt.Errorf("%d faults do not fit into %v", p.Faults, p.During)
	}
	for _, kind := range p.Kinds {
		if !slices.Contains(allFaults, kind) {
			return fmt.Errorf("there is no fault %q: choose from %q", kind, allFaults)
		}
	}
	_, err := node.NewConfig(p.settings())
	return err
}

// setDefaults fills in what a plan leaves out.
func (p *Plan) setDefaults() {
	p.Nodes = cmp.Or(p.Nodes, 3)
	p.During = cmp.Or(p.During, 20*time.Second)
	p.Limit = cmp.Or(p.Limit, 10*time.Minute)
}

// settings returns the settings of every node. Topics have three replicas if there are as many
// nodes, and two of them have to be in sync.
func (p *Plan) settings() map[string]string {
	replicas := min(p.Nodes, 3)
	s := map[string]string{
		"group.initial.rebalance.delay.ms": "0",
		"offsets.topic.num.partitions":     "3", "transaction.state.log.num.partitions": "3",
		"default.replication.factor": strconv.Itoa(replicas),
		"min.insync.replicas":        strconv.Itoa((replicas + 1) / 2),
	}
	maps.Copy(s, p.Settings)
	return s
}
