package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/format/text"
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
	http   int
	// demo is set to run a small shop in the cluster.
	demo bool
	// demoWorker is the address of the shop's connector worker.
	demoWorker string
}

func newClusterUp() *cobra.Command {
	var u clusterUpFlags
	c := &cobra.Command{
		Use: "up COUNT", Short: "Run a local multi-node cluster for development and testing", Args: cobra.ExactArgs(1),
		Long: `Run a local multi-node cluster for development and testing. Each node is a separate process with its own data directory.

The command prints one line per node (node=NUMBER kafka=ADDRESS http=ADDRESS pid=NUMBER console=URL), then
export TROUPE_BOOTSTRAP=ADDRESS,ADDRESS, and finally: ready.

Kafka clients use consecutive ports starting at --port, and the nodes connect to each other on the ports after those. --nats and
--registry also take the first port of a range, and add nats=ADDRESS and registry=ADDRESS to each node's line.

SIGTERM or Ctrl-C stops the nodes in reverse order, and a second signal kills them. If a node exits earlier, the others keep
running, and the command to restart it is printed. Use the same directory to start the same cluster again.

With --secure, clients need TLS and a user, nodes authenticate each other by certificate, and ACLs are enforced. The file
client.properties in the directory has all that Kafka's tools, this program and others need to connect as the administrator. The
second-to-last line is then export TROUPE_BOOTSTRAP=FILE.

With --demo, a small shop runs in the cluster until it stops: topics with schemas, consumer groups (one of them lagging),
transactions, a queue with dead letters, a connector, a stream processor and JetStream. It has ports for NATS clients
and the registry, and the first console is at port 9644 if that is free. Only warnings and errors are logged.

By default topics have three replicas, of which two must be in sync; with fewer nodes, as many as there are.`,
		Example: `  troupe cluster up 3
  troupe cluster up 3 --demo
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
			if u.demo {
				if err := u.prepareDemo(count, c.Flags().Changed("http")); err != nil {
					return err
				}
			}
			return u.run(c, count)
		},
	}
	f := c.Flags()
	f.StringVar(&u.data, "data", "troupe-cluster", "the parent `directory` of the nodes' data directories")
	f.IntVar(&u.port, "port", 9092, "the first node's Kafka `port`; other nodes use the next ones; 0 picks free ports")
	f.IntVar(&u.nats, "nats", -1, "the first node's NATS `port`; other nodes use the next ones; 0 picks free ports")
	f.Lookup("nats").DefValue = "none"
	f.IntVar(&u.registry, "registry", -1, "the first node's schema registry `port`; other nodes use the next ones; 0 picks free ports")
	f.Lookup("registry").DefValue = "none"
	f.IntVar(&u.http, "http", 0, "the first node's `port` for the console and metrics; other nodes use the next ones; 0 picks free ports")
	f.BoolVar(&u.demo, "demo", false, "generate sample data and traffic from a small demo shop")
	f.BoolVar(&u.secure, "secure", false, "enable TLS, authentication and ACLs")
	f.StringArrayVar(&u.set, "set", nil,
		"a setting of every node, `name=value`; may be repeated (docs/reference/configuration.md)")
	return c
}

// votersMax is how many nodes bootstrap the cluster. Further nodes join it.
const votersMax = 5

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
	var ready []readyLine
	for _, n := range nodes {
		line, err := n.waitReady(stopped, c.OutOrStdout())
		if err != nil {
			return err
		}
		ready = append(ready, line)
	}
	if stopped.Err() != nil {
		return nil
	}
	if u.demo {
		stopDemo, err := u.startDemo(stopped, ready, stderr)
		if err != nil {
			return unlessStopped(stopped, err)
		}
		defer stopDemo()
	}
	bootstrap := joinField(ready, "", "kafka")
	if u.secure {
		bootstrap = text.Quote(newSecuredCluster(u.data).client)
	}
	fmt.Fprintf(c.OutOrStdout(), "export %s=%s\nready\n", bootstrapVariable, bootstrap)
	u.printConsole(ready[0]["console"], stderr)
	err = watchNodes(stopped, nodes, stderr)
	if err != nil && u.demo {
		stderr.printf("troupe: the shop runs for as long as a node answers")
		awaitSilence(stopped, ready, demoSilenceMax)
	}
	return unlessStopped(stopped, err)
}

// unlessStopped returns nil if the command was asked to stop, and else the error.
func unlessStopped(stopped context.Context, err error) error {
	if stopped.Err() != nil {
		return nil
	}
	return err
}

// printConsole prints the address of the console, if there is one.
func (u *clusterUpFlags) printConsole(url string, stderr *lineWriter) {
	if !strings.HasPrefix(url, "http") {
		return
	}
	stderr.printf("\nOpen the console: %s", url)
	if u.secure {
		stderr.printf("Log in as %s, with the password in %s", administrator, filepath.Join(newSecuredCluster(u.data).dir, administrator+".password"))
	}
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
	consoles := slices.Repeat([]string{"127.0.0.1:0"}, count)
	if u.http > 0 {
		consoles, err = optionalPorts("--http", u.http, count, slices.Concat(addresses, nats, registries))
		if err != nil {
			return nil, err
		}
	}
	secured, protocol := newSecuredCluster(u.data), "PLAINTEXT"
	switch {
	case u.secure:
		protocol = "SASL_SSL"
		err = secured.prepare(ctx, addresses[:count], registries)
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
			"--listeners", protocol + "://" + addresses[i], "--http", consoles[i], "--cluster", addresses[count+i]}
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
