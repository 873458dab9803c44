package chaos

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/internal/history"
)

// process is one start of an instance.
type process struct {
	// name is the instance's name.
	name  string
	group *group
	// drained is closed when its output has ended.
	drained chan struct{}

	// The watch's lock guards the fields below.
	client *client
	// isHit is set while a fault acts on the process, and isMuted if its requests are dropped.
	isHit, isMuted bool
	// isEnding is set once the command has sent it SIGTERM.
	isEnding bool
}

// instance is a copy of the service, which is started again whenever it exits.
type instance struct {
	number int
	relay  *relay

	// mu guards the fields below.
	mu      sync.Mutex
	process *process
	// exits counts the processes that have ended by themselves, and lastExit describes the last.
	exits    int
	lastExit string
	// output has the last lines of its processes.
	output []string
	// isSilenced is set at the end of the run. Complaints about the vanishing cluster would follow.
	isSilenced bool
}

const outputLines = 8

func (i *instance) name() string { return "instance " + strconv.Itoa(i.number) }

func (i *instance) current() *process {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.process
}

func (i *instance) silence() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.isSilenced = true
}

// environment returns the variables of a program that uses the test's cluster. They replace every
// address of another cluster that Troupe or Spring would find in the environment.
func environment(bootstrap, registry string) []string {
	return append(os.Environ(), "KAFKA_BOOTSTRAP_SERVERS="+bootstrap, "SPRING_KAFKA_BOOTSTRAP_SERVERS="+bootstrap,
		"TROUPE_BOOTSTRAP="+bootstrap, "SCHEMA_REGISTRY_URL="+registry, "TROUPE_REGISTRY="+registry)
}

// start starts a process. The lock is held until the relay can find it.
func (i *instance) start(words []string, registry string, r *recorder) (*process, error) {
	number := strconv.Itoa(i.number)
	fill := strings.NewReplacer("{bootstrap}", i.relay.bootstrap(), "{registry}", registry, "{instance}", number)
	words = slices.Clone(words)
	for at := range words {
		words[at] = fill.Replace(words[at])
	}
	output, written, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer written.Close()
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Env = append(environment(i.relay.bootstrap(), registry), "CHAOS_INSTANCE="+number)
	cmd.Stdout = written
	cmd.Stderr = written
	i.mu.Lock()
	defer i.mu.Unlock()
	g, err := startGroup(cmd)
	if err != nil {
		output.Close()
		return nil, fmt.Errorf("the service does not start: %w", err)
	}
	i.process = &process{name: i.name(), group: g, client: newClient(), drained: make(chan struct{})}
	go i.readOutput(output, r, i.process.drained)
	return i.process, nil
}

func (i *instance) readOutput(output *os.File, r *recorder, drained chan<- struct{}) {
	defer close(drained)
	defer output.Close()
	for in, isRest := bufio.NewReader(output), false; ; {
		part, hasMore, err := in.ReadLine()
		if err != nil {
			return
		}
		if line := history.Clip(string(part), history.TextMax); !isRest && line != "" {
			r.add(history.Line{At: r.now(), Kind: history.LogLine, Row: i.name(), Text: line})
			i.mu.Lock()
			if !i.isSilenced {
				i.output = append(i.output[max(0, len(i.output)-outputLines+1):], line)
			}
			i.mu.Unlock()
		}
		isRest = hasMore
	}
}
