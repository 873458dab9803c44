package kafkaimage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/apps/health"
	"github.com/troupe-broker/troupe/apps/kafkatools"
	"github.com/troupe-broker/troupe/internal/format/properties"
)

// Program is a call of one of the image's programs.
type Program struct {
	// Name is like "kafka-topics", without ".sh".
	Name          string
	Args          []string
	In            io.Reader
	Out, Problems io.Writer
	// Serve runs a node until it is stopped. It prints its own error, and then returns false.
	Serve func(*Broker) bool
}

var errReported = errors.New("failed")

// Run returns the exit code.
func (p Program) Run() int {
	if slices.Contains(kafkatools.Names(), p.Name) {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		return kafkatools.Run(ctx, p.Name, p.Args, p.In, p.Out, p.Problems)
	}
	err := p.runOwn(currentContainer())
	if err == nil {
		return 0
	}
	if !errors.Is(err, errReported) {
		fmt.Fprintf(p.Problems, "troupe: %v\n", err)
	}
	return 1
}

func (p Program) runOwn(c *container) error {
	switch p.Name {
	case "launch":
		return p.serve(c, startLine{})
	case "kafka-server-start":
		return p.runServerStart(c)
	case "kafka-storage":
		return c.runStorage(p.Args, p.Out)
	case "zookeeper-server-start":
		return p.holdZooKeeperPort()
	case "health":
		return p.checkHealth(c)
	case "redpanda", "rpk":
		return fmt.Errorf("%s is a command of Redpanda's image: remove the service's command, and give its addresses "+
			"in KAFKA_LISTENERS and KAFKA_ADVERTISED_LISTENERS", p.Name)
	}
	return fmt.Errorf("this image does not have %s: docs/reference/kafka-tools.md has the equivalent troupe command; "+
		"or run it from Kafka's own image", p.Name)
}

func (p Program) serve(c *container, line startLine) error {
	b, err := c.configure(line)
	if err == nil && b.isNew {
		err = c.runInitScripts()
	}
	if err == nil && !p.Serve(b) {
		err = errReported
	}
	return err
}

const serverStartUsage = "usage: kafka-server-start [-daemon] server.properties [--override name=value]"

func (p Program) runServerStart(c *container) error {
	if len(p.Args) == 0 || p.Args[0] != "-daemon" {
		line, err := parseStartLine(p.Args)
		if err != nil {
			return err
		}
		return p.serve(c, line)
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	child := exec.Command(self, slices.Concat([]string{"kafka-image", p.Name}, p.Args[1:])...)
	child.Stdout = os.Stdout
	child.Stderr = os.Stderr
	return child.Start()
}

func parseStartLine(args []string) (line startLine, err error) {
	if len(args) == 0 || strings.HasPrefix(args[0], "-") {
		return line, errors.New(serverStartUsage)
	}
	line.file = args[0]
	for i := 1; i < len(args); i++ {
		value, isJoined := strings.CutPrefix(args[i], "--override=")
		if !isJoined && (args[i] != "--override" || i+1 == len(args)) {
			name, _, _ := strings.Cut(args[i], "=") // the rest may be a password
			return line, fmt.Errorf("%s is not understood\n%s", name, serverStartUsage)
		}
		if !isJoined {
			i++
			value = args[i]
		}
		line.overrides = append(line.overrides, value)
	}
	return line, nil
}

// holdZooKeeperPort accepts connections and closes them. A node needs no ZooKeeper, but scripts and
// Testcontainers wait for its port.
func (p Program) holdZooKeeperPort() error {
	fmt.Fprintln(p.Out, "Troupe needs no ZooKeeper, so none is started.")
	if len(p.Args) == 0 || strings.HasPrefix(p.Args[0], "-") {
		return nil
	}
	content, _ := os.ReadFile(p.Args[0]) // without it, the default port is held
	all, _ := properties.Parse(content)
	port := ""
	for _, property := range all {
		if property.Name == "clientPort" {
			port = property.Value
		}
	}
	listener, err := net.Listen("tcp", ":"+cmp.Or(port, "2181"))
	if err != nil {
		return err
	}
	defer listener.Close()
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		_ = conn.Close() // nothing was sent
	}
}

// healthWait is how long the health check waits for a node that is starting.
const healthWait = 25 * time.Second

// checkHealth is the image's health check. A container that only runs tools is healthy. One with
// listeners is not, while its command still waits to start the node.
func (p Program) checkHealth(c *container) error {
	check, isServer := health.Find(os.DirFS("/proc"))
	if !isServer && c.env["KAFKA_LISTENERS"]+c.env["KAFKA_CFG_LISTENERS"] == "" {
		return nil
	}
	address, err := check.URL("")
	if err != nil {
		return err
	}
	address.Path = cmp.Or(address.Path, "/readyz")
	var wait time.Duration
	if check.IsStarting || !isServer {
		wait = healthWait
	}
	report, err := health.Await(context.Background(), address, wait)
	if err == nil {
		fmt.Fprintln(p.Out, report)
	}
	return err
}
