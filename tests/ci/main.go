// Command ci runs "go test" as CI needs it. It prints the elapsed and the CPU time of each package
// and of its link, fails for a skip that is not listed, and lists the tests that were only late.
//
//	go run ./tests/ci -- ./...
//	go run ./tests/ci -skips .ci/skips -late late.txt -- -tags integration ./tests/faults
//	go run ./tests/ci -repeat late.txt -- -tags integration
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

const module = "github.com/troupe-broker/troupe"

var (
	skipsFile  = flag.String("skips", "", "fail for a skip that this `file` does not allow")
	lateFile   = flag.String("late", "", "add to this `file` the tests whose only fault was a limit of real time")
	repeatFile = flag.String("repeat", "", "run the tests of this `file` from -late, and hold their limits")
	testsFile  = flag.String("tests", "", "add each test's result and elapsed time to this `file`")
	isWrapper  = flag.Bool("exec", false, "run a test binary for go test, and print its CPU time")
)

func main() {
	flag.Parse()
	run := goTest
	switch {
	case *isWrapper:
		run = measure
	case *repeatFile != "":
		run = repeatLate
	}
	if err := run(flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// goTest runs go test once with these arguments.
func goTest(args []string) error {
	allowed, err := readSkips(*skipsFile)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "troupe-ci-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	graph := filepath.Join(work, "actions.json")

	cmd := exec.Command("go", "test", "-json", "-count=1", "-debug-actiongraph", graph, "-exec", `"`+self+`" -exec`)
	cmd.Args = append(cmd.Args, args...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	all := newResults(allowed)
	return errors.Join(all.read(events), cmd.Wait(), printTimes(all.packages, graph), all.conclude(),
		appendLines(*lateFile, all.late), appendLines(*testsFile, all.tests))
}

// appendLines adds lines to a file, unless its name is empty.
func appendLines(name string, lines []string) error {
	if name == "" {
		return nil
	}
	file, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	for _, line := range lines {
		if _, err := fmt.Fprintln(file, line); err != nil {
			return errors.Join(err, file.Close())
		}
	}
	return file.Close()
}
