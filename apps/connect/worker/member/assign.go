package member

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
)

// Worker is a member of the group with its tasks. As JSON it is the metadata with which it joins,
// and a list of them is the assignment. Workers of different releases exchange it, so its fields
// can only grow.
type Worker struct {
	// Member is the ID that the coordinator has given.
	Member string `json:"member"`
	// Name is the address of its REST API.
	Name  string         `json:"name"`
	Tasks []state.TaskID `json:"tasks"`
}

// assign divides tasks so that no worker has two more than another. Each keeps as many of its tasks
// as that allows. A new task goes to the worker with the fewest.
func assign(workers []Worker, tasks []state.TaskID) {
	isFree := map[state.TaskID]bool{}
	for _, id := range tasks {
		isFree[id] = true
	}
	for i := range workers {
		workers[i].Tasks = slices.DeleteFunc(workers[i].Tasks, func(id state.TaskID) bool {
			keeps := isFree[id]
			isFree[id] = false
			return !keeps
		})
	}
	byLoad := func(a, b Worker) int { return cmp.Or(len(a.Tasks)-len(b.Tasks), cmp.Compare(a.Member, b.Member)) }
	for _, id := range tasks {
		if isFree[id] {
			slices.SortFunc(workers, byLoad)
			workers[0].Tasks = append(workers[0].Tasks, id)
		}
	}
	for {
		slices.SortFunc(workers, byLoad)
		idlest, busiest := &workers[0], &workers[len(workers)-1]
		last := len(busiest.Tasks) - 1
		if last <= len(idlest.Tasks) {
			return
		}
		idlest.Tasks = append(idlest.Tasks, busiest.Tasks[last])
		busiest.Tasks = busiest.Tasks[:last]
	}
}
