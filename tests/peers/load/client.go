package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/tests/peers/warm"
)

// clientPatience is the time that a run may take beyond its load.
const clientPatience = 3 * time.Minute

// clientProcess is a program of tests/peers/clients. It reads commands with tabs between their
// words, and answers each with a line of JSON:
//
//	open TOPIC SIZE [SETTING VALUE]...  creates a producer, and a consumer in a group
//	send RATE MILLISECONDS              sends records, waits for them, and prints a tally
//	close                               closes both
//
// A rate of 0 has no limit. The program ends with its input.
type clientProcess struct {
	cmd      *exec.Cmd
	commands io.Writer
	answers  *json.Decoder
}

// clientProcesses has the process of each library. It serves all runs, so that a JVM stays warm.
var clientProcesses = map[string]*clientProcess{}

// tally counts the records since the clients were opened.
type tally struct {
	Sent, Acked, Received, Doubled int64
	// Latencies has the microseconds from end to end of the last command, if that had a rate.
	Latencies []int64
}

// check fails unless each record was acknowledged, and received once.
func (t tally) check() error {
	if t.Acked != t.Sent || t.Received != t.Sent || t.Doubled > 0 {
		return fmt.Errorf("of %d records, %d were acknowledged, %d were received, and %d were received again",
			t.Sent, t.Acked, t.Received, t.Doubled)
	}
	return nil
}

// clientOf returns the process of a library, and starts it unless it runs.
func clientOf(library string) (*clientProcess, error) {
	if c := clientProcesses[library]; c != nil {
		return c, nil
	}
	script := os.Getenv("LOAD_CLIENTS")
	if script == "" {
		return nil, errors.New("LOAD_CLIENTS must be the path of tests/peers/clients/run, as load/run sets it")
	}
	cmd := exec.Command(script, library)
	cmd.Stderr = os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return nil, err
	}
	clientProcesses[library] = &clientProcess{cmd, in, json.NewDecoder(out)}
	return clientProcesses[library], nil
}

func (c *clientProcess) call(words ...string) (t tally, err error) {
	_, err = fmt.Fprintln(c.commands, strings.Join(words, "\t"))
	if err == nil {
		err = c.answers.Decode(&t)
	}
	if err != nil {
		return t, fmt.Errorf("no answer to %s: %w", words[0], err)
	}
	return t, t.check()
}

func (c *clientProcess) send(rate int, d time.Duration) (tally, error) {
	return c.call("send", strconv.Itoa(rate), fmt.Sprint(d.Milliseconds()))
}

// runClient writes records with keys and reads them at once, with a library at its defaults.
func runClient(ctx context.Context, o *options) (*report, error) {
	t, err := connect(o)
	if err != nil {
		return nil, err
	}
	defer t.close()
	if err := createServed(ctx, t, o); err != nil {
		return nil, fmt.Errorf("create: %w", err)
	}
	if !o.keep {
		defer t.remove(context.WithoutCancel(ctx), o.topic)
	}
	settings := []string{"bootstrap.servers", o.bootstrap}
	if o.secure {
		settings, err = addUser(ctx, o)
		if err != nil {
			return nil, err
		}
	}
	c, err := clientOf(o.library)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithTimeout(ctx, o.warm+o.duration+clientPatience)
	defer stop()
	spare := context.AfterFunc(ctx, func() { c.cmd.Process.Kill() })
	defer spare()
	r, err := c.measure(o, settings)
	if err != nil {
		c.cmd.Process.Kill()
		c.cmd.Wait()
		delete(clientProcesses, o.library)
		return nil, fmt.Errorf("%s: %w", o.library, errors.Join(err, ctx.Err()))
	}
	return r, nil
}

// measure begins and ends with no record on its way, so the figures cover writing and reading each.
func (c *clientProcess) measure(o *options, settings []string) (*report, error) {
	if _, err := c.call(append([]string{"open", o.topic, strconv.Itoa(o.size)}, settings...)...); err != nil {
		return nil, err
	}
	// These records arrive when the consumer has joined its group.
	if _, err := c.send(10_000, 20*time.Millisecond); err != nil {
		return nil, err
	}
	before, err := c.send(o.rate, o.warm)
	if err != nil {
		return nil, err
	}
	if o.human {
		fmt.Fprintln(os.Stderr, "measuring")
	}
	pid := c.cmd.Process.Pid
	client, m := warm.StartMeter(pid), startMeter(o.pids)
	after, err := c.send(o.rate, o.duration)
	n, elapsed, used := after.Sent-before.Sent, time.Since(m.began).Seconds(), client.Sample(0)
	r := &report{}
	r.add("command", "client")
	r.add("seconds", elapsed)
	r.add("msgs", n)
	r.add("msg_s", float64(n)/elapsed)
	m.report(r, n*int64(o.size))
	if err != nil {
		return nil, err
	}
	r.add("library_cores", used.CPU/elapsed)
	if warm.IsJVM(pid) {
		r.add("library_cpu_s", used.CPU)
		r.add("library_compiling_share", used.Compiling/max(used.CPU, 1.0/ticksPerSecond))
	}
	if o.rate > 0 {
		deliveries := newLatency()
		for _, microseconds := range after.Latencies {
			deliveries.record(time.Duration(microseconds) * time.Microsecond)
		}
		deliveries.report(r, "e2e")
	}
	_, err = c.call("close")
	return r, err
}

// clientResult runs the command client in this process, which keeps the library's process.
func clientResult(ctx context.Context, args []string) (r result, err error) {
	o, err := parse(args[0], args[1:])
	if err != nil {
		return nil, err
	}
	measured, err := runClient(ctx, o)
	if err != nil {
		return nil, err
	}
	var line strings.Builder
	measured.print(&line, false)
	err = json.Unmarshal([]byte(line.String()), &r)
	return r, err
}
