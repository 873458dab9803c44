//go:build integration

package releases

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

// worker is "troupe connect worker".
type worker struct {
	*process
	url string
}

// startWorker starts one with the broker's program, in a directory. The stored settings of
// connectors have relative paths, and get their addresses from the variables in env.
func startWorker(t *testing.T, b *broker.Broker, dir string, env ...string) *worker {
	address := freeAddress(t, localHost)
	command := broker.Command(t, "connect", "worker", "--listen", address, "-b", b.Addr)
	command.Path = cmp.Or(b.Program, command.Path)
	command.Dir = dir
	command.Env = append(command.Env, env...)
	w := &worker{startProcess(t, command), "http://" + address}
	succeed(t, "GET", w.url+"/health", nil)
	return w
}

// create creates a connector. settings are NAME=VALUE, with blanks between them.
func (w *worker) create(t *testing.T, name, settings string) {
	t.Helper()
	config := map[string]string{}
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		config[name] = value
	}
	succeed(t, "PUT", w.url+"/connectors/"+name+"/config", config)
}

// taskStatus is that of a connector's only task.
type taskStatus struct {
	State, Trace string
	Details      map[string]any
}

func (w *worker) status(t *testing.T, name string) taskStatus {
	var status struct{ Tasks []taskStatus }
	must(t, json.Unmarshal([]byte(succeed(t, "GET", w.url+"/connectors/"+name+"/status", nil)), &status))
	return append(status.Tasks, taskStatus{})[0]
}

// checkRunning checks that connectors run, and report neither a loss nor a repeat.
func (w *worker) checkRunning(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		await(t, name, func() string {
			status := w.status(t, name)
			for _, detail := range []string{"lost", "repeated", "reread", "missing rows", "missing deletes"} {
				if status.Details[detail] != nil {
					return fmt.Sprint(detail, ": ", status.Details[detail])
				}
			}
			return strings.TrimPrefix(status.State+" "+status.Trace, "RUNNING ")
		})
	}
}

// continueOnCopy keeps a broker's further writes out of its fixture. Sinks then lose their next
// checkpoints, so that only their targets have the true offsets.
func continueOnCopy(t *testing.T, b *broker.Broker) {
	stop(t, b)
	fixture := b.Data
	b.Data = t.TempDir()
	must(t, os.CopyFS(b.Data, os.DirFS(fixture)))
	b.Start()
}
