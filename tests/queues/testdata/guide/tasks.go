// Package main has the jobs for the guide's Go worker. It builds only beside that worker's source.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk"
)

func report(event, name string) { fmt.Println(event, name, time.Now().UnixMicro()) }

// run is the handler for the guide's worker. fleet_test.go describes its jobs and its output.
func run(ctx context.Context, job string) error {
	var name string
	var millis int
	if _, err := fmt.Sscan(job, &name, &millis); err != nil {
		return err
	}
	report("begin", name)
	if strings.HasPrefix(name, "kills") {
		os.Exit(9)
	}
	outage, err := os.Stat("outage")
	if err != nil || strings.HasPrefix(name, "raises") || time.Now().Before(outage.ModTime()) {
		report("failed", name)
		return errors.New("the database is away")
	}
	select {
	case <-time.After(time.Duration(millis) * time.Millisecond):
		report("done", name)
		return nil
	case <-ctx.Done():
	}
	if errors.Is(context.Cause(ctx), sdk.ErrLockLost) {
		report("unlocked", name)
	} else {
		report("interrupted", name)
	}
	return ctx.Err()
}
