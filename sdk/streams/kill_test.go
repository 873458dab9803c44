//go:build integration

package streams_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/long"
)

func TestKilledProcessesOnTroupe(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	killProcesses(t, embed.Start(t).Client)
}

// TestKilledProcessesOnKafka leaves its topics behind. Their names begin with "killed-".
func TestKilledProcessesOnKafka(t *testing.T) {
	brokers := os.Getenv("TROUPE_TEST_KAFKA")
	if brokers == "" {
		t.Skip("set TROUPE_TEST_KAFKA to the address of a Kafka broker")
	}
	t.Parallel()
	killProcesses(t, embed.Connect(t, strings.Split(brokers, ",")))
}

// killProcesses has input arrive while three copies get SIGKILL at random moments. Each goes on
// with its directory, or sometimes with an empty one.
func killProcesses(t *testing.T, c *embed.Client) {
	seed := rand.Uint64()
	t.Log("the seed is", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	w := newWorkload(fmt.Sprint("killed-", seed), random, 400)
	w.createTopics(c)
	var copies [3]*copyProcess
	for i := range copies {
		copies[i] = startCopyProcess(t, c, w.name, t.TempDir())
	}
	writing, written := context.WithCancel(t.Context())
	var killer sync.WaitGroup
	defer killer.Wait()
	defer written()
	killer.Go(func() {
		for kills := 1; writing.Err() == nil; kills++ {
			time.Sleep(time.Duration(random.Int64N(int64(2 * time.Second))))
			i := random.IntN(len(copies))
			copies[i].kill(t)
			dir := copies[i].dir
			if kills%10 == 5 { // all wait for the session timeout then
				dir = t.TempDir()
			}
			copies[i] = startCopyProcess(t, c, w.name, dir)
		}
	})
	w.write(c, 50*time.Millisecond)
	t.Log(len(w.want)-len(w.differences(c)), "of", len(w.want), "results were committed between the kills")
	written()
	killer.Wait()
	w.check(t, c, func() {
		for _, p := range copies {
			p.stop(t)
		}
	})
}

// copyProcess is a process that runs TestCopyProcess.
type copyProcess struct {
	*exec.Cmd
	dir    string
	input  io.Closer
	output strings.Builder
}

const copyVariable = "STREAMS_TEST_COPY"

func startCopyProcess(t *testing.T, c *embed.Client, name, dir string) *copyProcess {
	p := &copyProcess{Cmd: exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestCopyProcess$"), dir: dir}
	p.Env = append(os.Environ(), copyVariable+"="+strings.Join(c.Addrs(), ",")+" "+name+" "+dir)
	p.Stdout = &p.output
	p.Stderr = &p.output
	p.input, _ = p.StdinPipe() // Start fails as well
	if err := p.Start(); err != nil {
		t.Error(err)
	}
	t.Cleanup(func() {
		if p.Wait(); t.Failed() {
			t.Logf("a copy in %s has written:\n%s", dir, &p.output)
		}
	})
	return p
}

func (p *copyProcess) kill(t *testing.T) {
	if p.Process != nil {
		_ = p.Process.Kill()
	}
	if err := p.Wait(); p.ProcessState == nil || p.ProcessState.Exited() {
		t.Errorf("a copy has ended by itself: %v", err)
	}
}

func (p *copyProcess) stop(t *testing.T) {
	p.input.Close()
	if err := p.Wait(); err != nil {
		t.Errorf("a copy has not stopped cleanly: %v", err)
	}
}

// TestCopyProcess runs the workload until its standard input ends.
func TestCopyProcess(t *testing.T) {
	arguments := strings.SplitN(os.Getenv(copyVariable), " ", 3)
	if len(arguments) < 3 {
		t.Skip("other tests run it as a process")
	}
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		defer stop()
		_, _ = io.Copy(io.Discard, os.Stdin)
	}()
	connecting, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	client, err := sdk.Connect(connecting, arguments[0])
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	name := arguments[1]
	app, err := streams.NewApp(client, name, workloadTopology(name, func() {}), streams.Config{Dir: arguments[2], Standbys: 1})
	if err == nil {
		err = app.Run(ctx)
	}
	if err != nil {
		t.Fatal(err)
	}
}
