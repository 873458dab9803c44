// Command ci plans and runs the jobs of CI; ".ci/run --help" describes that. table.go has the jobs,
// and plan.go chooses the gate's share of them.
//
// It also runs "go test" by itself, and prints the elapsed and the CPU time of each package and
// of its link:
//
//	go run ./tests/ci -- -tags integration ./tests/faults
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"syscall"
)

const module = "github.com/troupe-broker/troupe"

var errUsage = errors.New("see .ci/run --help")

func main() {
	err := dispatch(os.Args[1:])
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, err)
	if errors.Is(err, errUsage) {
		os.Exit(2)
	}
	os.Exit(1)
}

func dispatch(args []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	switch {
	case len(args) == 0:
	case args[0] == "jobs":
		return runJobs(ctx, os.Stdout, table(), args[1:])
	case args[0] == "exec":
		return measure(args[1:])
	case args[0] == "--":
		_, err := (&shell{out: os.Stdout}).goTest(ctx, regexp.MustCompile(""), args[1:])
		return err
	}
	return errUsage
}
