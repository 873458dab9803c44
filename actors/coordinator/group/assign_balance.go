package group

import (
	"cmp"
	"slices"
)

// mover evens out the assignments of a balancer. A move costs time with the members and the classes
// of topics, and not with the partitions.
//
// Until it ends, it only appends to the members' assignments. A place is an index in one of them.
type mover struct {
	*balancer
	givers []giver // of each member
	// leastLoaded has the member with the fewest partitions of each class.
	leastLoaded []int
}

// giver is what a member can give away.
type giver struct {
	// load is the number of places that have not moved.
	load     int
	hasMoved []bool // of each place
	holdings []*holding
	byClass  map[int]*holding
}

// holding has the places of a member's partitions in one class. Its lists are ascending, and drop
// places that have moved only at their ends.
type holding struct {
	class  int
	places []int
	// closer has the places whose partitions have a replica in another rack, and none in the member's.
	// A rack gets its list with the first move there.
	closer map[string][]int
}

// balance moves partitions one by one away from the members with the most. Every move reduces the
// sum of squares, so that it terminates.
func (u *balancer) balance() {
	v := &mover{balancer: u, givers: make([]giver, len(u.members)), leastLoaded: make([]int, len(u.classMembers))}
	order := make([]int, len(u.members))
	for i := range order {
		order[i] = i
		v.givers[i].byClass = map[int]*holding{}
		for place, p := range u.members[i].assigned {
			v.hold(i, place, u.topicClass[u.topicIndex[p.Topic]])
		}
	}
	for moved := true; moved; {
		slices.SortStableFunc(order, func(a, b int) int { return v.compareLoads(b, a) })
		for class, readers := range u.classMembers {
			v.leastLoaded[class] = slices.MinFunc(readers, v.compareLoads)
		}
		moved = slices.ContainsFunc(order, v.moveOne)
	}
	for i := range u.members {
		kept := u.members[i].assigned[:0]
		for place, p := range u.members[i].assigned {
			if !v.givers[i].hasMoved[place] {
				kept = append(kept, p)
			}
		}
		u.members[i].assigned = kept
	}
}

func (v *mover) compareLoads(a, b int) int { return cmp.Compare(v.givers[a].load, v.givers[b].load) }

// hold adds the next place of a member.
func (v *mover) hold(member, place, class int) {
	g := &v.givers[member]
	g.load++
	g.hasMoved = append(g.hasMoved, false)
	h := g.byClass[class]
	if h == nil {
		h = &holding{class: class}
		g.byClass[class] = h
		g.holdings = append(g.holdings, h)
	}
	h.places = append(h.places, place)
	for rack, places := range h.closer {
		if v.isCloser(member, place, rack) {
			h.closer[rack] = append(places, place)
		}
	}
}

func (v *mover) isCloser(member, place int, rack string) bool {
	p := v.members[member].assigned[place]
	return v.hasReplicaInRack(p, rack) && !v.isInRack(p, member)
}

// trim drops the places that have moved from both ends of a list.
func (g *giver) trim(places []int) []int {
	for len(places) > 0 && g.hasMoved[places[0]] {
		places = places[1:]
	}
	for len(places) > 0 && g.hasMoved[places[len(places)-1]] {
		places = places[:len(places)-1]
	}
	return places
}

// moveOne moves a partition from a member to its receiver, if it has one. That is the last
// partition that comes closer to a replica, or else the last one.
func (v *mover) moveOne(from int) bool {
	g, to := &v.givers[from], v.receiver(from)
	if to < 0 {
		return false
	}
	best, class, isNear := -1, -1, false
	for _, h := range g.holdings {
		if len(h.places) == 0 || v.leastLoaded[h.class] != to {
			continue
		}
		places := v.closerPlaces(from, h, v.members[to].rack)
		isCloser := len(places) > 0
		if !isCloser {
			places = h.places
		}
		if last := places[len(places)-1]; (isCloser && !isNear) || (isCloser == isNear && last > best) {
			best, class, isNear = last, h.class, isCloser
		}
	}
	g.hasMoved[best] = true
	g.load--
	g.byClass[class].places = g.trim(g.byClass[class].places)
	v.assign(v.members[from].assigned[best], to)
	v.hold(to, len(v.members[to].assigned)-1, class)
	return true
}

// receiver returns the least loaded member that can take a partition of another, and has at least
// two fewer; -1 if there is none. Of several it is the one for the earliest place.
func (v *mover) receiver(from int) int {
	g := &v.givers[from]
	to, first := -1, 0
	for _, h := range g.holdings {
		candidate := v.leastLoaded[h.class]
		if len(h.places) == 0 || v.givers[candidate].load+1 >= g.load {
			continue
		}
		if to < 0 || cmp.Or(v.compareLoads(candidate, to), h.places[0]-first) < 0 {
			to, first = candidate, h.places[0]
		}
	}
	return to
}

// closerPlaces returns a holding's list for a rack, without moved places at its ends.
func (v *mover) closerPlaces(member int, h *holding, rack string) []int {
	if rack == "" {
		return nil
	}
	if h.closer == nil {
		h.closer = map[string][]int{}
	}
	places, isListed := h.closer[rack]
	if !isListed {
		places = slices.DeleteFunc(slices.Clone(h.places), func(at int) bool { return !v.isCloser(member, at, rack) })
	}
	h.closer[rack] = v.givers[member].trim(places)
	return h.closer[rack]
}
