package voters

import (
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
)

// parse returns a member for each word. Its letter is the rack, "-" for none; a capital votes. The
// first member leads. Marks follow: ! has timed out, ? has just stopped, ~ lags, # is unregistered,
// and * is in the preferred rack.
func parse(text string) (members []Member) {
	for i, word := range strings.Fields(text) {
		has := func(marks string) bool { return strings.ContainsAny(word, marks) }
		m := Member{ID: uint64(i + 1), Leader: i == 0, Rack: strings.Trim(strings.ToLower(word[:1]), "-"), Voter: word[0] >= 'A' && word[0] <= 'Z',
			Unregistered: has("#"), Serving: !has("!?#"), CaughtUp: !has("!?~"), Active: !has("!?"), TimedOut: has("!")}
		if !has("*") {
			m.Rank = 1
		}
		members = append(members, m)
	}
	return members
}

// show writes the racks as parse reads them, without marks.
func show(members []Member) string {
	var words []string
	for _, m := range members {
		word := (m.Rack + "-")[:1]
		if m.Voter {
			word = strings.ToUpper(word)
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func votersOf(members []Member) []Member {
	return filter(members, func(m Member) bool { return m.Voter })
}

// spare is how many more voters can fail; negative if the active ones are no majority.
func spare(members []Member) int {
	all := votersOf(members)
	return len(filter(all, func(m Member) bool { return m.Active })) - Majority(len(all))
}

// step applies the next change, and checks that it leaves the majority intact.
func step(t *testing.T, members []Member) (changed bool) {
	t.Helper()
	change, was, before := Next(members), spare(members), slices.Clone(members)
	at := slices.IndexFunc(members, func(m Member) bool { return m.ID == change.ID })
	if at < 0 {
		return false
	}
	m := &members[at]
	if m.Voter == change.Voter || m.Leader || change.Voter && !m.isPromotable() {
		t.Fatalf("%+v for %+v", change, before)
	}
	m.Voter = change.Voter
	if spare(members) < min(was, 1) || len(votersOf(members)) > Max+1 {
		t.Fatalf("%+v endangers %+v", change, before)
	}
	return true
}

// settle applies changes until there are none. It calls each, if set, after every one.
func settle(t *testing.T, members []Member, each func()) {
	t.Helper()
	for steps := 0; step(t, members); steps++ {
		if steps > 2*Max {
			t.Fatalf("the changes do not end: %+v", members)
		}
		if each != nil {
			each()
		}
	}
}

func TestTheVotersSettle(t *testing.T) {
	for _, c := range []struct{ why, from, want string }{
		{"five vote in one rack", "A a a a a a", "A A A A A a"},
		{"a silent fourth voter is demoted", "A A A A!", "A A A a"},
		{"a silent fifth is not", "A A A A A!", "A A A A A"},
		{"unless a learner can vote", "A A A A A! a", "A A A A a A"},
		{"a sixth voter is one too many", "A A A A A A", "A A A A A a"},
		{"a fourth node gets no vote", "A B C a", "A B C a"},
		{"or loses it", "A B C A", "A B C a"},
		{"the leader keeps its own", "A A B C", "A a B C"},
		{"five are 2+2+1", "A A A B B c c", "A A a B B C c"},
		{"three racks of uneven size", "A A A B C", "A a a B C"},
		{"four racks", "A b c d", "A B C D"},
		{"one of two racks can be lost", "A A B B", "A A B b"},
		{"two racks of three", "A A A A A b b b", "A A A a a B B b"},
		{"two nodes", "A b", "A B"},
		{"the preferred one of two racks has the majority", "A A A B* B* b*", "A A a B B B"},
		{"a preferred rack of six has a vote", "A B C D E f*", "A B C D e F"},
		{"a learner that lags is not waited for", "A A B C b~", "A a B C b"},
		{"nothing is demoted while a voter is missing", "A A B C?", "A A B C"},
		{"a voter that restarts keeps its vote", "A B C? c", "A B C c"},
		{"one that has timed out does not", "A B C! c", "A B c C"},
		{"a lost rack keeps a vote that nobody can take", "A B C!", "A B C"},
		{"or passes it on", "A B C! a", "A B c A"},
		{"a rack that is left with half of the votes gives one up", "A A B B! C", "A a B b C"},
		{"the rack of a founder is waited for", "A A B C B#", "A A B C B"},
		{"but not for ever", "A A B C B#!", "A a B C b"},
	} {
		members := parse(c.from)
		if settle(t, members, nil); show(members) != c.want {
			t.Errorf("%s: %s became %s, want %s", c.why, c.from, show(members), c.want)
		}
	}
}

func TestMembersWithoutARackShareOne(t *testing.T) {
	members := parse("A B - -")
	if settle(t, members, nil); len(votersOf(members)) != 3 || countVitalRacks(votersOf(members)) != 0 {
		t.Fatalf("%+v", members)
	}
}

// quality orders sets of voters: fewer racks whose loss takes the majority, then more voters.
func quality(voters []Member) int {
	votes, vital := map[string]int{}, 0
	for _, m := range voters {
		votes[m.Rack]++
	}
	for _, n := range votes {
		if 2*n >= len(voters) {
			vital++
		}
	}
	return len(voters) - 10*vital
}

// subset returns the members with the bits of mask as their votes.
func subset(members []Member, mask uint) []Member {
	members = slices.Clone(members)
	for i := range members {
		members[i].Voter = mask&(1<<i) != 0
	}
	return members
}

// bestQuality tries all sets of three to five voters.
func bestQuality(members []Member) int {
	best := -100
	for mask := range uint(1) << len(members) {
		if n := bits.OnesCount(mask); n >= min(3, len(members)) && n <= Max {
			best = max(best, quality(votersOf(subset(members, mask))))
		}
	}
	return best
}

// layouts calls try with every sequence of up to seven racks, apart from the names of the racks.
func layouts(racks []string, unused byte, try func(racks []string)) {
	if len(racks) > 0 {
		try(racks)
	}
	for rack := byte('a'); rack <= unused && len(racks) < 7; rack++ {
		layouts(append(slices.Clip(racks), string(rack)), max(unused, rack+1), try)
	}
}

// From every set of voters in every layout, the result is the best possible. If it can lose any
// rack and keeps its size, so can every set on the way.
func TestEveryLayoutReachesTheBestVoters(t *testing.T) {
	long.Skip(t)
	layouts(nil, 'a', func(racks []string) {
		all := parse(strings.Join(racks, " "))
		best := bestQuality(all)
		for mask := uint(1); mask < 1<<len(all); mask += 2 {
			if bits.OnesCount(mask) > Max+1 {
				continue
			}
			members := subset(all, mask)
			from, was := show(members), quality(votersOf(members))
			settle(t, members, func() {
				if was == best && best > 0 && quality(votersOf(members)) < 0 {
					t.Fatalf("%s passes through %s", from, show(members))
				}
			})
			if quality(votersOf(members)) != best {
				t.Fatalf("%s became %s", from, show(members))
			}
		}
	})
}

// Members stop, time out, return, lag and change racks between single changes. Once all are back,
// the voters are the best possible, and stay under any leader.
func TestTheVotersConvergeAfterAnyHistory(t *testing.T) {
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 0))
		members := parse("A" + strings.Repeat(" a", 2+r.IntN(6)))
		for range 60 {
			m := &members[1+r.IntN(len(members)-1)]
			word := string(rune('a'+r.IntN(4))) + []string{"", "", "", "!", "?", "~"}[r.IntN(6)]
			next := parse(strings.Replace(word, "d", "-", 1))[0]
			next.ID = m.ID
			next.Voter = m.Voter
			next.Leader = false
			next.Rank = strings.Index("ca", next.Rack) & 3
			*m = next
			members[0].Rank = 1
			if spare(members) >= 0 {
				step(t, members)
			}
		}
		for i := range members {
			m := &members[i]
			m.Serving = true
			m.CaughtUp = true
			m.Active = true
			m.TimedOut = false
		}
		if settle(t, members, nil); quality(votersOf(members)) != bestQuality(members) {
			t.Fatalf("seed %d: %s", seed, show(members))
		}
		for _, leader := range votersOf(members) {
			for i := range members {
				members[i].Leader = members[i].ID == leader.ID
			}
			if change := Next(members); change.ID != 0 {
				t.Fatalf("seed %d: %+v for %+v", seed, change, members)
			}
		}
	}
}

func TestTheSuccessorIsAReadyVoterInABetterRack(t *testing.T) {
	for text, want := range map[string]uint64{"A B C": 0, "A B* C": 2, "A* A* C": 0, "A B*? C": 0, "A B*~ B*": 3, "A b* C": 0} {
		if got := Successor(parse(text)); got != want {
			t.Errorf("%s: member %d, want %d", text, got, want)
		}
	}
}
