package sim

import "strings"

// Mix is a set of the ingredients that the swarm combines.
type Mix uint16

// The ingredients.
const (
	WithRacks Mix = 1 << iota
	WithTiers
	WithCompaction
	WithTransactions
	WithQueues
	WithNATS
	WithPassingFaults
	WithLastingFault
	WithUndelete
	WithMigration
	WithTeams
	// WithGreedy is never drawn, since it would shift the known seeds of planted bugs.
	WithGreedy
)

// ingredientNames are in the order of the bits.
var ingredientNames = []string{"racks", "tiers", "compaction", "transactions", "queues", "nats", "passing", "lasting",
	"undelete", "migration", "teams", "greedy"}

// Has reports whether the mix has all ingredients of another.
func (m Mix) Has(other Mix) bool { return m&other == other }

// String returns the names of the ingredients: "racks+queues".
func (m Mix) String() string { return strings.Join(m.names(), "+") }

func (m Mix) names() (names []string) {
	for bit, name := range ingredientNames {
		if m.Has(1 << bit) {
			names = append(names, name)
		}
	}
	return names
}

// DrawMix returns the ingredients of a seed. It has each with the same chance, so that a pair meets
// in about one seed of six. Fewer than three nodes get no racks; 0 leaves their number open.
func DrawMix(seed uint64, nodes int) (m Mix) {
	r := stream(seed, "swarm/mix")
	for bit := range ingredientNames {
		if 1<<bit < WithUndelete && r.IntN(5) < 2 {
			m |= 1 << bit
		}
	}
	if !m.Has(WithLastingFault) && r.IntN(4) > 0 { // a world without any fault finds little
		m |= WithPassingFaults
	}
	if r.IntN(5) < 2 { // drawn last, so that the known seeds of planted bugs keep their faults
		m |= WithUndelete
	}
	if r.IntN(6) == 0 && !m.Has(WithLastingFault) { // its bounds leave no time for a full stop
		m |= WithMigration
	}
	if r.IntN(3) == 0 && m&(WithLastingFault|WithMigration) == 0 { // they need the newest level
		m |= WithTeams
	}
	if nodes > 0 && nodes < len(rackNames) {
		m &^= WithRacks
	}
	return m
}
