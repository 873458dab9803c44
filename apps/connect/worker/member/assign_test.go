package member

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
)

func TestAnAssignmentIsCompleteEvenAndStays(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		id := rapid.Custom(func(t *rapid.T) state.TaskID { return state.TaskID{Task: rapid.IntRange(0, 20).Draw(t, "task")} })
		tasks := rapid.SliceOfDistinct(id, rapid.ID).Draw(t, "tasks")
		workers := make([]Worker, rapid.IntRange(1, 5).Draw(t, "workers"))
		for i := range workers {
			workers[i] = Worker{Member: fmt.Sprint(i), Tasks: rapid.SliceOf(id).Draw(t, "claimed")}
		}
		assign(workers, tasks)
		owners := map[state.TaskID]string{}
		for _, w := range workers {
			if len(w.Tasks) > len(workers[0].Tasks)+1 {
				t.Fatalf("it is uneven: %v", workers)
			}
			for _, task := range w.Tasks {
				if owners[task] != "" || !slices.Contains(tasks, task) {
					t.Fatalf("%v is assigned twice, or does not exist: %v", task, workers)
				}
				owners[task] = w.Member
			}
		}
		if len(owners) != len(tasks) {
			t.Fatalf("tasks are missing: %v", workers)
		}
		assign(workers, append(tasks, state.TaskID{Connector: "new"}))
		for _, w := range workers {
			if slices.ContainsFunc(w.Tasks, func(task state.TaskID) bool { return task.Connector == "" && owners[task] != w.Member }) {
				t.Fatalf("a new task has moved another: %v", workers)
			}
		}
	})
}
