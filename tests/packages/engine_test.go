//go:build integration

package packages

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/tests/wait"
)

// engine stands in for a container engine. It runs the image of the Containerfile as its user, in
// a read-only root, with a volume, and with an address on a bridge.
type engine struct {
	t    *testing.T
	host *sandbox
	// root has the files of the image, and image the instructions of its last stage.
	root       string
	image      map[string]string
	containers []*container
	addresses  atomic.Int32
}

// container keeps its volume and its names over restarts, and gets a new address with each.
type container struct {
	*sandbox
	engine *engine
	names  []string
	env    []string
	args   []string // nil: the command of the image, which runs a node
	volume string
	number atomic.Int32 // the last part of its address
	server *exec.Cmd
}

func newEngine(t *testing.T) *engine {
	needSandbox(t)
	e := &engine{t: t, root: t.TempDir(), image: map[string]string{}}
	file := read(t, deploy+"Containerfile")
	contains(t, file, "COPY --from=build /image/ /\n")
	_, stage, _ := strings.Cut(file, "\nFROM scratch\n")
	for line := range strings.Lines(stage) {
		instruction, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		e.image[instruction] = rest
	}
	output(t, exec.Command(deploy+"image-root", executable(t), e.root))
	// The binary of the tests may not be static.
	output(t, exec.Command("sh", "-c", `cd "$0" && chmod 755 . && mkdir proc && ldd usr/bin/troupe | grep -o '/[^ ]*' |
		xargs -r cp --parents --target-directory .`, e.root))
	e.host = newSandbox(t, "ip link add name containers up type bridge; ip address add 10.0.0.1/24 dev containers"+idle)
	return e
}

// list returns the JSON array of an instruction.
func (e *engine) list(instruction string) (words []string) {
	text := e.image[instruction]
	must(e.t, json.Unmarshal([]byte(text[max(0, strings.Index(text, "[")):]), &words))
	return words
}

func (e *engine) commandLine(args []string) []string {
	if args == nil {
		args = e.list("CMD")
	}
	return slices.Concat(e.list("ENTRYPOINT"), args)
}

// enter returns the command that runs its arguments in the image.
func (e *engine) enter() []string {
	user, group, _ := strings.Cut(e.image["USER"], ":")
	return []string{"unshare", "--root", e.root, "--wd", e.image["WORKDIR"], "--setuid", user, "--setgid", group}
}

// run starts a container with args, or else with the image's command.
func (e *engine) run(env, args []string, names ...string) *container {
	c := &container{engine: e, names: names, env: env, args: args, volume: e.t.TempDir()}
	output(e.t, exec.Command("chown", e.image["USER"], c.volume))
	e.containers = append(e.containers, c)
	c.boot()
	return c
}

// connect gives the container new namespaces and a new address.
func (c *container) connect() {
	e := c.engine
	c.number.Store(e.addresses.Add(1) + 1)
	// The volume is the only place to write to.
	c.sandbox = newSandbox(e.t, `mount --bind -o ro "$1" "$1"; mount -t proc proc "$1/proc"; mount --bind "$2" "$1$3"`+idle,
		e.root, c.volume, e.list("VOLUME")[0])
	output(e.t, exec.Command("nsenter", "--target", e.host.pid, "--net", "sh", "-ec",
		`ip link add "$0" master containers up type veth peer name eth0 netns "$1"`, fmt.Sprint("veth", c.number.Load()), c.pid))
	c.sh("ip address add " + c.ip() + "/24 dev eth0; ip link set eth0 up")
}

func (c *container) boot() {
	e := c.engine
	c.connect()
	hosts := "127.0.0.1 localhost\n"
	for _, other := range e.containers {
		hosts += other.ip() + " " + strings.Join(other.names, " ") + "\n"
	}
	must(e.t, os.WriteFile(filepath.Join(e.root, "etc/hosts"), []byte(hosts), 0o644))
	c.server = c.exec(e.commandLine(c.args)...)
	c.start(c.server)
}

func (c *container) ip() string { return fmt.Sprint("10.0.0.", c.number.Load()) }

// exec returns a command that runs in the container, with its variables.
func (c *container) exec(args ...string) *exec.Cmd {
	command := c.command(append(c.engine.enter(), args...)...)
	command.Env = append(command.Env, c.env...)
	return command
}

func (c *container) troupe(args ...string) *exec.Cmd {
	return c.exec(append([]string{"troupe"}, args...)...)
}

// health runs the image's health check, without its wait for a start.
func (c *container) health() error {
	if out, err := c.exec(append(c.engine.list("HEALTHCHECK"), "--start-wait=0s")...).CombinedOutput(); err != nil ||
		strings.Contains(string(out), "nothing to check") {
		return fmt.Errorf("%s: %v: %s", c.names[0], err, out)
	}
	return nil
}

// signalChild sends a signal to the program that a sandbox's command runs.
func signalChild(nsenter *exec.Cmd, signal syscall.Signal) error {
	out, _ := exec.Command("pgrep", "--parent", strconv.Itoa(nsenter.Process.Pid)).Output()
	pid, err := strconv.Atoi(strings.TrimSpace(string(out)))
	if err != nil {
		return fmt.Errorf("%s has no child: %w", nsenter, err)
	}
	return syscall.Kill(pid, signal)
}

// terminate sends SIGTERM, and expects a clean end.
func (c *container) terminate() {
	must(c.t, signalChild(c.server, syscall.SIGTERM))
	must(c.t, c.server.Wait())
	c.stop()
}

// checkCluster writes and reads through each client. It does that again after a restart of one
// node, and after all were killed.
func (e *engine) checkCluster(clients ...func(args ...string) *exec.Cmd) {
	written := ""
	serves := func() {
		for _, c := range e.containers {
			wait.NoError(e.t, patience, c.health)
		}
		for _, client := range clients {
			record := fmt.Sprintln("record", len(written))
			produce := client("produce", "orders")
			produce.Stdin = strings.NewReader(record)
			output(e.t, produce)
			written += record
			if got := output(e.t, client("consume", "orders", "--from", "start", "--until-end")); got != written {
				e.t.Fatalf("read %q, want %q", got, written)
			}
		}
	}
	serves()
	var listed []struct{ Replicas []int }
	must(e.t, json.Unmarshal([]byte(output(e.t, clients[0]("partition", "list", "orders", "--json"))), &listed))
	if len(listed) != 1 || len(listed[0].Replicas) != len(e.containers) {
		e.t.Errorf("the partitions are %v, want a replica on each node", listed)
	}
	e.containers[0].terminate()
	e.containers[0].boot()
	serves()
	for _, c := range e.containers {
		c.stop()
	}
	for _, c := range e.containers {
		c.boot()
	}
	serves()
}
