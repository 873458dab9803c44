package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/sdk/text"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// clusterUpFlags are the flags of the command.
type clusterUpFlags struct {
	data string
	port int
	nats int // -1: no listeners for NATS clients
	// registry is -1 if there are no schema registries.
	registry int
	set      []string
	// secure is set for TLS, users and access control.
	secure bool
}

func newClusterUp() *cobra.Command {
	var u clusterUpFlags
	c := &cobra.Command{
		Use: "up COUNT", Short: "Run a cluster of a few nodes on this machine, for trying out", Args: cobra.ExactArgs(1),
		Long: `Run a cluster of a few nodes on this machine, for trying out: processes of this program with data directories of their own.

The standard output gets a line for each node, node=NUMBER kafka=ADDRESS http=ADDRESS pid=NUMBER, then the addresses of all nodes
as the commands take them, export TROUPE_BOOTSTRAP=ADDRESS,ADDRESS, and then: ready.
Kafka clients connect to the port and those that follow it; the nodes connect to each other at the ports after those.
With --nats, NATS clients connect to that port and those that follow it; the nodes' lines then have nats=ADDRESS, too.
With --registry, the same holds for the schema registry and registry=ADDRESS.
SIGTERM or an interrupt stops the nodes, the last one first; a second one ends them at once. If a node ends before that, the
command that starts it again is printed, and the others continue. With the same directory, the same cluster runs again.

With --secure, clients need TLS and a user, nodes authenticate each other by certificate, and only users with rights may do
anything. The file client.properties in the directory has all that Kafka's tools, this program and others need to connect as the
administrator. The last line but one is then export TROUPE_BOOTSTRAP=FILE.

By default topics have three replicas, of which two must be in sync; with fewer nodes, as many as there are.`,
		Example: `  troupe cluster up 3
  troupe cluster up 3 --nats 4222
  troupe cluster up 3 --registry 8081
  troupe cluster up 3 --secure
  troupe cluster up 3 --data /tmp/three --port 19092 --set num.partitions=12`,
		RunE: func(c *cobra.Command, args []string) error {
			count, err := strconv.Atoi(args[0])
			if err != nil || count < 1 || count > 100 {
				return usagef("%s: write how many nodes, 1 to 100", args[0])
			}
			u.data, err = filepath.Abs(u.data)
			if err != nil {
				return err
			}
			return u.run(c, count)
		},
	}
	f := c.Flags()
	f.StringVar(&u.data, "data", "troupe-cluster", "the `directory` that the nodes' data directories are in")
	f.IntVar(&u.port, "port", 9092, "where the first node listens for Kafka clients; the others follow; 0 takes free `port`s")
	f.IntVar(&u.nats, "nats", -1, "where the first node listens for NATS clients; the others follow; 0 takes free `port`s")
	f.Lookup("nats").DefValue = "none"
	f.IntVar(&u.registry, "registry", -1, "where the first node's schema registry listens; the others follow; 0 takes free `port`s")
	f.Lookup("registry").DefValue = "none"
	f.BoolVar(&u.secure, "secure", false, "encrypt all connections, and let nobody in without a user")
	f.StringArrayVar(&u.set, "set", nil, "a setting of every node, `name=value`; may be repeated (docs/configuration.md)")
	return c
}

// votersMax is how many nodes bootstrap the cluster. Further nodes join it.
const votersMax = 5

// nodeProcess is the process of a node.
type nodeProcess struct {
	number int
	args   []string
	cmd    *exec.Cmd
	ready  chan string   // receives the node's ready line
	ended  chan struct{} // closed when the process has ended
	err    error         // how it has ended
}

func (u *clusterUpFlags) run(c *cobra.Command, count int) error {
	nodes, err := u.nodes(c.Context(), count)
	if err != nil {
		return err
	}
	stderr := &lineWriter{to: c.ErrOrStderr()}
	stopped := stopOnSignal(c.Context(), c.ErrOrStderr(), func() { signalAll(nodes, syscall.SIGKILL) })
	defer stopNodes(nodes, stderr)
	for _, n := range nodes {
		if err := n.start(stderr); err != nil {
			return err
		}
	}
	var addresses []string
	for _, n := range nodes {
		address, err := n.waitReady(stopped, c.OutOrStdout())
		if err != nil {
			return err
		}
		addresses = append(addresses, address)
	}
	if stopped.Err() != nil {
		return nil
	}
	bootstrap := strings.Join(addresses, ",")
	if u.secure {
		bootstrap = text.Quote(newSecuredCluster(u.data).client)
	}
	fmt.Fprintf(c.OutOrStdout(), "export %s=%s\nready\n", bootstrapVariable, bootstrap)
	return watchNodes(stopped, nodes, stderr)
}

// nodes returns the processes of the nodes, not started yet.
func (u *clusterUpFlags) nodes(ctx context.Context, count int) ([]*nodeProcess, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	addresses, err := freePorts("--port", u.port, 2*count)
	if err != nil {
		return nil, err
	}
	nats, err := optionalPorts("--nats", u.nats, count, addresses)
	if err != nil {
		return nil, err
	}
	registries, err := optionalPorts("--registry", u.registry, count, slices.Concat(addresses, nats))
	if err != nil {
		return nil, err
	}
	secured, protocol := newSecuredCluster(u.data), "PLAINTEXT"
	switch {
	case u.secure:
		protocol = "SASL_SSL"
		err = secured.prepare(ctx, addresses[:count], nats != nil, registries)
		if err != nil {
			return nil, err
		}
	case secured.exists():
		return nil, usagef("the cluster in %s is secured: add --secure, or choose another directory with --data", u.data)
	}
	set := append([]string{fmt.Sprintf("default.replication.factor=%d", min(count, 3)), fmt.Sprintf("min.insync.replicas=%d", min(count, 2))}, u.set...)
	var nodes []*nodeProcess
	for i := range count {
		args := []string{"server", "--node-id", strconv.Itoa(i + 1), "--data", filepath.Join(u.data, strconv.Itoa(i+1)),
			"--listeners", protocol + "://" + addresses[i], "--http", "127.0.0.1:0", "--cluster", addresses[count+i]}
		if u.secure {
			args = append(args, "--config", secured.server)
		}
		if nats != nil {
			args = append(args, "--nats", nats[i])
		}
		if registries != nil {
			args = append(args, "--registry", registries[i])
		}
		if i < votersMax {
			args = append(args, "--bootstrap-expect", strconv.Itoa(min(count, votersMax)))
		}
		for j, other := range addresses[count:] {
			if j != i && j < votersMax {
				args = append(args, "--join", other)
			}
		}
		for _, s := range set {
			args = append(args, "--set", s)
		}
		n := &nodeProcess{number: i + 1, args: args, cmd: exec.Command(program, args...), ready: make(chan string, 1), ended: make(chan struct{})}
		// An interrupt at the terminal is for this process alone, which stops the nodes in order.
		n.cmd.SysProcAttr = newProcessGroup()
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// optionalPorts is freePorts for a flag that is negative if it is not given. taken are the
// addresses of other flags.
func optionalPorts(flag string, port, count int, taken []string) ([]string, error) {
	if port < 0 {
		return nil, nil
	}
	all, err := freePorts(flag, port, count)
	if i := slices.IndexFunc(all, func(address string) bool { return slices.Contains(taken, address) }); i >= 0 {
		return nil, usagef("%s %d: the nodes need %s for something else: choose other ports", flag, port, all[i])
	}
	return all, err
}

// freePorts returns consecutive addresses from a port on, or free ones for port 0. flag is where
// the port was given.
func freePorts(flag string, port, count int) ([]string, error) {
	if port < 0 || port+count > 1<<16 {
		return nil, usagef("%s %d: write a port with room for %d others after it", flag, port, count-1)
	}
	if port == 0 {
		return freeport.Find(count)
	}
	var all []string
	for i := range count {
		l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port+i)))
		if err != nil {
			return nil, fmt.Errorf("%w: choose other ports with %s", err, flag)
		}
		all = append(all, l.Addr().String())
		l.Close()
	}
	return all, nil
}

func (n *nodeProcess) start(stderr *lineWriter) error {
	out, err := n.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	problems, err := n.cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := n.cmd.Start(); err != nil {
		close(n.ended)
		return fmt.Errorf("node %d: %w", n.number, err)
	}
	go n.forwardOutput(out, problems, stderr)
	return nil
}

// forwardOutput passes on the node's output until the process has ended.
func (n *nodeProcess) forwardOutput(out, problems io.Reader, stderr *lineWriter) {
	var read sync.WaitGroup
	read.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if line, ready := strings.CutPrefix(lines.Text(), "ready "); ready {
				n.ready <- line
			}
		}
	})
	read.Go(func() {
		for lines := bufio.NewReader(problems); ; {
			line, err := lines.ReadString('\n')
			if line != "" {
				stderr.printf("node=%d %s", n.number, strings.TrimSuffix(line, "\n"))
			}
			if err != nil {
				return
			}
		}
	})
	read.Wait()
	n.err = n.cmd.Wait()
	close(n.ended)
}

// waitReady waits for a node and prints its ready line. It returns the node's address for Kafka
// clients.
func (n *nodeProcess) waitReady(stopped context.Context, out io.Writer) (kafka string, err error) {
	select {
	case line := <-n.ready:
		for field := range strings.FieldsSeq(line) {
			if address, ok := strings.CutPrefix(field, "kafka="); ok {
				kafka = address
			}
		}
		_, err := fmt.Fprintf(out, "node=%d %s\n", n.number, line)
		return kafka, err
	case <-n.ended:
		return "", fmt.Errorf("node %d has ended before it was ready: %w", n.number, n.exitError())
	case <-stopped.Done():
		return "", nil
	}
}

var errEnded = errors.New("without an error")

func (n *nodeProcess) exitError() error {
	if n.err == nil {
		return errEnded
	}
	return n.err
}

// watchNodes reports nodes that end, until stopped ends or no node is left.
func watchNodes(stopped context.Context, nodes []*nodeProcess, stderr *lineWriter) error {
	ended := make(chan *nodeProcess, len(nodes))
	for _, n := range nodes {
		go func() {
			<-n.ended
			ended <- n
		}()
	}
	for range nodes {
		select {
		case <-stopped.Done():
			return nil
		case n := <-ended:
			if stopped.Err() == nil {
				stderr.printf("troupe: node %d (pid %d) has ended: %v. To start it again:\n  %s", n.number, n.cmd.Process.Pid, n.exitError(), n.command())
			}
		}
	}
	if stopped.Err() == nil {
		return errors.New("all nodes have ended")
	}
	return nil
}

// command returns the shell command that starts the node.
func (n *nodeProcess) command() string {
	quoted := []string{n.cmd.Path}
	for _, a := range n.args {
		quoted = append(quoted, text.Quote(a))
	}
	return strings.Join(quoted, " ")
}

// stopNodes stops one node after the other, so that each can hand over its leaderships to those
// that still run.
func stopNodes(nodes []*nodeProcess, stderr *lineWriter) {
	for i := len(nodes) - 1; i >= 0; i-- {
		n := nodes[i]
		if n.cmd.Process == nil {
			continue
		}
		_ = n.cmd.Process.Signal(syscall.SIGTERM) // it may have ended
		for waiting := true; waiting; {
			select {
			case <-n.ended:
				waiting = false
			case <-time.After(10 * time.Second):
				stderr.printf("troupe: node %d (pid %d) is still stopping", n.number, n.cmd.Process.Pid)
			}
		}
	}
}

func signalAll(nodes []*nodeProcess, by syscall.Signal) {
	for _, n := range nodes {
		if n.cmd.Process != nil {
			_ = n.cmd.Process.Signal(by) // it may have ended
		}
	}
}

// lineWriter writes whole lines from several nodes.
type lineWriter struct {
	mu sync.Mutex
	to io.Writer
}

func (t *lineWriter) printf(format string, values ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.to, format+"\n", values...)
}
