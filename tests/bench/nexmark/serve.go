//go:build integration

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// serveCommand makes this program the process of the Go side.
const serveCommand = "serve"

// serve follows the orders for a process. Its arguments are NAME=VALUE, as those of Nexmark.java.
func serve(args []string) error {
	settings := map[string]string{}
	for _, arg := range args {
		name, value, _ := strings.Cut(arg, "=")
		settings[name] = value
	}
	stop, stopped := func() {}, make(chan struct{})
	for orders := bufio.NewScanner(os.Stdin); orders.Scan(); {
		app, start := strings.CutPrefix(orders.Text(), "start ")
		if !start {
			stop()
			<-stopped
			fmt.Println("stopped")
			continue
		}
		ctx, cancel := context.WithCancel(context.Background())
		stop = cancel
		go func() {
			if err := profile(settings["profile"], func() error { return runApp(ctx, app, settings) }); err != nil {
				fmt.Fprintln(os.Stderr, err)
				os.Exit(1)
			}
			stopped <- struct{}{}
		}()
	}
	return nil
}

func runApp(ctx context.Context, name string, settings map[string]string) error {
	i := slices.IndexFunc(queries, func(q query) bool { return q.name == settings["query"] })
	memory, _ := strconv.ParseInt(settings["memory"], 10, 64)
	commit, _ := strconv.ParseInt(settings["commit"], 10, 64)
	options, err := sdk.OptionsWith(settings["broker"], map[string]string{"compression.type": settings["compression"]})
	if err != nil || i < 0 {
		return errors.Join(fmt.Errorf("the settings %v are not valid", settings), err)
	}
	client, err := sdk.Connect(ctx, settings["broker"], options...)
	if err != nil {
		return err
	}
	defer client.Close()
	topology := streams.NewTopology()
	queries[i].build(topology, outputOf(name))
	app, err := streams.NewApp(client, name, topology, streams.Config{Dir: filepath.Join(settings["dir"], name), Memory: memory,
		CommitInterval: time.Duration(commit) * time.Millisecond})
	if err != nil {
		return err
	}
	return app.Run(ctx)
}

// profile calls run. Unless prefix is empty, it writes profiles of CPU time and of allocations.
func profile(prefix string, run func() error) error {
	if prefix == "" {
		return run()
	}
	prefix += time.Now().Format("-150405")
	cpu, err := os.Create(prefix + ".cpu")
	if err != nil {
		return err
	}
	defer cpu.Close()
	allocs, err := os.Create(prefix + ".allocs")
	if err != nil {
		return err
	}
	defer allocs.Close()
	if err := pprof.StartCPUProfile(cpu); err != nil {
		return err
	}
	defer pprof.StopCPUProfile()
	return errors.Join(run(), pprof.Lookup("allocs").WriteTo(allocs, 0))
}
