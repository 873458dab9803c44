package sorted

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

// Each copy is compared with a Go map at the end, when its successors have changed.
func TestCopiesOfAMapStayAsTheyWere(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	tree, model := NewMap[int](), map[string]int{}
	copies := map[Map[int]]map[string]int{}
	for step := range 5000 {
		key := strconv.Itoa(random.IntN(500))
		want, exists := model[key]
		read := tree.Get
		if step%3 == 0 {
			read = tree.Delete
			delete(model, key)
		}
		if got, ok := read(key); got != want || ok != exists {
			t.Fatalf("step %d: %s has %d, %v, want %d, %v", step, key, got, ok, want, exists)
		}
		if step%3 == 1 {
			tree.Set(key, step%7)
			model[key] = step % 7
		}
		if step%500 == 0 {
			copies[tree] = maps.Clone(model)
			tree = tree.Copy()
		}
	}
	for tree, model := range copies {
		var keys []string
		tree.Ascend("", func(key string, value int) bool {
			keys = append(keys, key)
			if floor, _ := tree.Floor(key + " "); value != model[key] || floor != value {
				t.Errorf("%s has %d, and %d as a floor, want %d", key, value, floor, model[key])
			}
			return true
		})
		if want := slices.Sorted(maps.Keys(model)); !slices.Equal(keys, want) || tree.Len() != len(want) {
			t.Errorf("the keys are %v, want %v", keys, want)
		}
	}
}

func TestSetWalksBothWays(t *testing.T) {
	set := NewSet(func(a, b *int) bool { return *a < *b })
	for _, n := range []int{5, 1, 3, 7, 3} {
		set.Set(&n)
	}
	before := set.Copy()
	set.Delete(new(7))
	var seen []int
	note := func(n *int) bool {
		seen = append(seen, *n)
		return true
	}
	set.Ascend(new(2), note)
	before.Descend(new(7), note)
	if want := []int{3, 5, 7, 5, 3, 1}; !slices.Equal(seen, want) || set.Len() != 3 {
		t.Errorf("saw %v, want %v", seen, want)
	}
	if set.Get(new(7)) != nil || *before.Get(new(7)) != 7 {
		t.Error("want 7 in the copy alone")
	}
}
