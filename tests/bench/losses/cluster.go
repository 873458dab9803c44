package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/transport/freeport"
)

// checkInterval is the time between a broker's searches for expired records and offsets.
const checkInterval = 2 * time.Second

// settings only shorten pauses, on both brokers. None changes what is kept, or for how long.
var settings = []string{
	fmt.Sprint("log.retention.check.interval.ms=", checkInterval.Milliseconds()),
	fmt.Sprint("offsets.retention.check.interval.ms=", checkInterval.Milliseconds()),
	"log.initial.task.delay.ms=1000",
	"group.initial.rebalance.delay.ms=0",
}

// A cluster is a running Kafka or Troupe on loopback.
type cluster struct {
	// dir has the nodes' data and logs, and the drivers' output.
	dir        string
	leaderData string // the data directory of node 1
	addresses  []string
	processes  []*os.Process
	// restartAhead restarts a cluster of one node with its clock ahead by jump.
	restartAhead func() error
	// ahead is the difference between the nodes' clock and the machine's.
	ahead  time.Duration
	client *kgo.Client
	admin  *kadm.Client
	gates  [eventCount]gate
}

func (c *cluster) nodes() (ids []int32) {
	for i := range c.addresses {
		ids = append(ids, int32(i+1))
	}
	return ids
}

func (c *cluster) connect(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(c.addresses...), kgo.ClientID("losses"),
		kgo.MetadataMinAge(250*time.Millisecond))...)
}

func (c *cluster) kill() {
	for _, p := range c.processes {
		p.Kill()
		p.Wait() // It returns at once for Kafka, which is not a child of this process.
	}
}

// environment returns this process's variables without those that a broker reads as settings.
func environment(more ...string) []string {
	return append(slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "TROUPE_") || strings.HasPrefix(variable, "KAFKA_")
	}), more...)
}

// emulator runs Troupe when its clock is ahead. A Go program does not ask the C library for the
// time, but the emulator does so on its behalf.
var emulator = map[string]string{"amd64": "qemu-x86_64", "arm64": "qemu-aarch64"}[runtime.GOARCH]

// clockAhead returns the variables that put a program's wall clock ahead by jump.
func clockAhead() ([]string, error) {
	libraries, _ := filepath.Glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
	if _, err := exec.LookPath(emulator); err != nil || len(libraries) == 0 {
		return nil, errors.New("moving a broker's clock needs: apt-get install libfaketime qemu-user")
	}
	return []string{"LD_PRELOAD=" + libraries[0], fmt.Sprintf("FAKETIME=+%.0fh", jump.Hours()), "NO_FAKE_STAT=1",
		"FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_FORCE_MONOTONIC_FIX=0"}, nil
}

// output runs a command, and returns its standard output.
func output(cmd *exec.Cmd) (string, error) {
	var problems strings.Builder
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &problems)
	}
	return strings.TrimSpace(string(out)), nil
}

// startKafka starts Kafka through tests/peers.
func (b *bench) startKafka(ctx context.Context, c *cluster, nodes int) error {
	port, err := freePorts(2 * nodes)
	if err != nil {
		return err
	}
	c.leaderData = filepath.Join(c.dir, fmt.Sprint("kafka-", port), "1", "data")
	// Kafka 4.4 gives a recreated topic its former settings if a restart replays the deletion. In
	// eight real days, an hourly snapshot would have replaced those records.
	own := settings
	if nodes == 1 {
		snapshots := fmt.Sprint("metadata.log.max.snapshot.interval.ms=", checkInterval.Milliseconds())
		own = append(slices.Clone(own), snapshots)
	}
	script := func(ctx context.Context, env []string, args ...string) (string, error) {
		cmd := exec.CommandContext(ctx, "tests/peers/kafka", args...)
		cmd.Env = append(env, "KAFKA_VERSION="+kafkaVersion, "KAFKA_SET="+strings.Join(own, " "),
			"TROUPE_PEERS_DATA="+c.dir, fmt.Sprint("PORT=", port), fmt.Sprint("CONTROLLER_PORT=", port+nodes))
		return output(cmd)
	}
	// launch records the processes even after a failure, since they outlive the script.
	launch := func(env []string, args ...string) error {
		_, launchErr := script(ctx, env, args...)
		pids, err := script(context.WithoutCancel(ctx), environment(), "pids")
		c.processes = nil
		for field := range strings.SplitSeq(pids, ",") {
			if pid, err := strconv.Atoi(field); err == nil {
				process, _ := os.FindProcess(pid) // It cannot fail on Linux.
				c.processes = append(c.processes, process)
			}
		}
		return cmp.Or(launchErr, err)
	}
	for i := range nodes {
		c.addresses = append(c.addresses, fmt.Sprint("127.0.0.1:", port+i))
	}
	c.restartAhead = func() error { return launch(environment(b.clockAhead...), "restart") }
	return launch(environment(), "start", strconv.Itoa(nodes))
}

// freePorts returns the first of some consecutive free ports.
func freePorts(count int) (int, error) {
	port := func(address string) int {
		n, _ := strconv.Atoi(strings.TrimPrefix(address, "127.0.0.1:"))
		return n
	}
	for {
		found, err := freeport.Find(count)
		if err != nil {
			return 0, err
		}
		if first := port(found[0]); port(found[count-1]) == first+count-1 {
			return first, nil
		}
	}
}

func (b *bench) startTroupe(ctx context.Context, c *cluster, nodes int) error {
	addresses, err := freeport.Find(2 * nodes)
	if err != nil {
		return err
	}
	c.addresses = addresses[:nodes]
	c.leaderData = filepath.Join(c.dir, "node-1")
	var commands [][]string
	for i := range nodes {
		commands = append(commands, append([]string{b.troupe}, c.troupeArguments(i, addresses[nodes:])...))
	}
	c.restartAhead = func() error {
		if err := c.processes[0].Signal(syscall.SIGTERM); err != nil {
			return err
		}
		c.processes[0].Wait()
		return c.launchTroupe(ctx, environment(b.clockAhead...), append([]string{emulator}, commands[0]...))
	}
	return c.launchTroupe(ctx, environment(), commands...)
}

// troupeArguments returns the arguments of a node. The mesh has each node's address for the others.
func (c *cluster) troupeArguments(index int, mesh []string) []string {
	id := strconv.Itoa(index + 1)
	args := []string{"server", "--data", filepath.Join(c.dir, "node-"+id),
		"--listeners", "PLAINTEXT://" + c.addresses[index], "--http", "127.0.0.1:0"}
	for _, setting := range settings {
		args = append(args, "--set", setting)
	}
	if len(mesh) == 1 {
		return args
	}
	for _, other := range slices.Concat(mesh[:index], mesh[index+1:]) {
		args = append(args, "--join", other)
	}
	return append(args, "--node-id", id, "--cluster", mesh[index], "--bootstrap-expect", strconv.Itoa(len(mesh)),
		"--set", "cluster.secret=a-secret-of-the-benchmark")
}

// launchTroupe runs a command for each node, and waits until all are ready.
func (c *cluster) launchTroupe(ctx context.Context, env []string, commands ...[]string) error {
	c.processes = nil
	ready := make(chan error, len(commands))
	for i, command := range commands {
		name := filepath.Join(c.dir, fmt.Sprintf("node-%d.out", i+1))
		log, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
		if err != nil {
			return err
		}
		defer log.Close()
		cmd := exec.Command(command[0], command[1:]...)
		cmd.Env = env
		cmd.Stderr = log
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			return err
		}
		c.processes = append(c.processes, cmd.Process)
		go func() {
			_, err := bufio.NewReader(out).ReadString('\n')
			ready <- err
		}()
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for range commands {
		select {
		case err := <-ready:
			if err != nil {
				return fmt.Errorf("a node has ended before it was ready: %w", err)
			}
		case <-ctx.Done():
			return fmt.Errorf("a node is not ready: %w", ctx.Err())
		}
	}
	return nil
}
