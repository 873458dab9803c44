package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// times are in seconds. The CPU time includes the child processes that were waited for.
type times struct{ elapsed, cpu float64 }

func (t times) plus(other times) times { return times{t.elapsed + other.elapsed, t.cpu + other.cpu} }

func (t times) String() string { return fmt.Sprintf("%8.1f %7.1f", t.elapsed, t.cpu) }

// cpuPrefix begins the line that measure adds to the output of a test binary.
const cpuPrefix = "CPU seconds of the test binary: "

// measure runs a test binary.
func measure(args []string) error {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	err := cmd.Run()
	if state := cmd.ProcessState; state != nil {
		fmt.Printf("%s%.2f\n", cpuPrefix, (state.UserTime() + state.SystemTime()).Seconds())
	}
	return err
}

// buildStep is a kind of work of the go command on the packages of one folder.
type buildStep struct{ mode, folder string }

// readBuildTimes sums up the file of go's flag -debug-actiongraph. The empty folder has the totals.
func readBuildTimes(graph string) (map[buildStep]times, error) {
	var actions []struct {
		Mode, Package            string
		CmdReal, CmdUser, CmdSys time.Duration
	}
	content, err := os.ReadFile(graph)
	if err == nil {
		err = json.Unmarshal(content, &actions)
	}
	sums := map[buildStep]times{}
	for _, a := range actions {
		took := times{a.CmdReal.Seconds(), (a.CmdUser + a.CmdSys).Seconds()}
		folder := folderOf(strings.TrimSuffix(strings.TrimSuffix(a.Package, ".test"), "_test"))
		for _, step := range []buildStep{{a.Mode, folder}, {a.Mode, ""}} {
			sums[step] = sums[step].plus(took)
		}
	}
	return sums, err
}

// printTimes prints a row for each package with tests, the slowest first.
func printTimes(out io.Writer, packages map[string]*packageRun, graph string) error {
	built, err := readBuildTimes(graph)
	if err != nil {
		return err
	}
	row := func(run times, folder string) {
		fmt.Fprintf(out, "%v %v %v  %s\n", run, built[buildStep{"link", folder}], built[buildStep{"build", folder}],
			cmp.Or(folder, "all, with the packages that they import"))
	}
	slowestFirst := func(a, b string) int { return cmp.Compare(packages[b].times.elapsed, packages[a].times.elapsed) }
	fmt.Fprintln(out, "     run     CPU     link     CPU  compile     CPU  (seconds)")
	var sum times
	for _, folder := range slices.SortedFunc(maps.Keys(packages), slowestFirst) {
		if p := packages[folder]; p.result != "skip" {
			row(p.times, folder)
			sum = sum.plus(p.times)
		}
	}
	row(sum, "")
	return nil
}
