package streamsgroup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// reporting returns members of processes with the offsets of tasks of the subtopology 0.
func reporting(offsets ...map[int32]int64) (all []*member) {
	for i, own := range offsets {
		m := &member{profile: profile{process: fmt.Sprint(i)}, progress: progress{offsets: map[task]int64{}}}
		for partition, offset := range own {
			m.progress.offsets[task{"0", partition}] = offset
		}
		all = append(all, m)
	}
	return all
}

func partitionsOf(members []*member) string {
	all := make([][]int32, len(members))
	for i, m := range members {
		for _, t := range m.target.active {
			all[i] = append(all[i], t.partition)
		}
	}
	return fmt.Sprint(all)
}

func TestTasksGoToTheMostState(t *testing.T) {
	type offsets = map[int32]int64
	for name, c := range map[string]struct {
		first, second offsets
		want          string
	}{
		"the only copies":         {offsets{1: 9}, offsets{0: 9}, "[[1] [0]]"},
		"an old copy":             {offsets{0: 5, 1: 9}, offsets{0: 9, 1: 5}, "[[1] [0]]"},
		"a full process":          {offsets{0: 5, 1: 900}, nil, "[[1] [0]]"},
		"a cheap second copy":     {offsets{0: 900, 1: 50}, offsets{0: 899}, "[[1] [0]]"},
		"a costly second copy":    {offsets{0: 50, 1: 900}, offsets{1: 10}, "[[1] [0]]"},
		"offsets that are no use": {offsets{1: unknownOffset}, offsets{0: -2}, "[[0] [1]]"},
	} {
		members := reporting(c.first, c.second)
		retarget(&layout{stateful: tasksUpTo("0", 2)}, members, 0)
		if got := partitionsOf(members); got != c.want {
			t.Errorf("%s: the members have %s, want %s", name, got, c.want)
		}
	}
}

func TestReportsMoveNoRunningTask(t *testing.T) {
	l, members := &layout{stateful: tasksUpTo("0", 2)}, reporting(nil, nil)
	retarget(l, members, 0)
	members[0].progress.offsets[members[1].target.active[0]] = 900
	members[1].progress.offsets[members[0].target.active[0]] = 900
	if moved := retarget(l, members, 0); moved != 0 {
		t.Errorf("%d tasks move", moved)
	}
}

// restarted returns the members of an application with a random assignment after a restart, in
// another order. One thread of each process reports its whole directory.
func restarted(random *rand.Rand, l *layout, processes, threads, standbys int) (members []*member) {
	directories := make([]map[task]int64, processes)
	for i := range directories {
		directories[i] = map[task]int64{}
	}
	for at, i := range random.Perm(len(l.stateful)) {
		offset := 1 + random.Int64N(1_000_000)
		directories[at%processes][l.stateful[i]] = offset
		for _, distance := range random.Perm(processes - 1)[:standbys] {
			directories[(at+1+distance)%processes][l.stateful[i]] = offset
		}
	}
	for i := range processes * threads {
		members = append(members, &member{profile: profile{process: fmt.Sprint(i % processes)}})
		if i < processes {
			members[i].progress.offsets = directories[i]
		}
	}
	random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	return members
}

func TestARestartedApplicationRestoresNothing(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 1))
		processes, threads, standbys := 2+random.IntN(6), 1+random.IntN(3), random.IntN(2)
		each := 1 + random.IntN(4)
		l := &layout{stateful: tasksUpTo("0", int32(processes*threads*each)), stateless: tasksUpTo("1", 5)}
		members := restarted(random, l, processes, threads, standbys)
		retarget(l, members, standbys)
		var active taskSet
		for _, m := range members {
			own := m.target.active.minus(l.stateless)
			if len(own) != each || m.target.standby.overlaps(own) {
				t.Fatalf("seed %d: a member has %v", seed, m.target)
			}
			for _, held := range own {
				hasState := func(o *member) bool { return o.process == m.process && o.progress.offsets[held] > 0 }
				if !slices.ContainsFunc(members, hasState) {
					t.Fatalf("seed %d: %v runs in a process without its state", seed, held)
				}
			}
			active = active.plus(own)
		}
		if !slices.Equal(active, l.stateful) {
			t.Fatalf("seed %d: the active tasks are %v", seed, active)
		}
	}
}

func TestLateInstancesGetTheTasksOfTheirState(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 1))
		l := &layout{stateful: tasksUpTo("0", 12)}
		members := restarted(random, l, 3, 1, 0)
		for i := range members {
			retarget(l, members[:i+1], 0)
		}
		for _, m := range members {
			if slices.ContainsFunc(m.target.active, func(held task) bool { return m.progress.offsets[held] == 0 }) {
				t.Fatalf("seed %d: a member with %v runs %v", seed, m.progress.offsets, m.target.active)
			}
		}
	}
}

func TestStandbysGoToTheirState(t *testing.T) {
	type offsets = map[int32]int64
	for _, before := range [][]int32{{1, 2, 0}, {2, 0, 1}} {
		members := reporting(offsets{0: 9, before[0]: 8}, offsets{1: 9, before[1]: 8}, offsets{2: 9, before[2]: 8})
		retarget(&layout{stateful: tasksUpTo("0", 3)}, members, 1)
		for i, m := range members {
			if !slices.Equal(m.target.standby, taskSet{{"0", before[i]}}) {
				t.Errorf("the member with a copy of %d has %v", before[i], m.target)
			}
		}
	}
}
