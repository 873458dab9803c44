package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// A driver is a process in which a client has one role. drivers/main.go describes the protocol.
type driver struct {
	t     *trial
	cmd   *exec.Cmd
	input io.WriteCloser
	// sending counts the calls of send that still write to the input.
	sending sync.WaitGroup
	// ended is closed when the process has exited and all its output is read.
	ended chan struct{}

	mu sync.Mutex
	// output has the rest of each line by its first word.
	output map[string][]string
}

// start runs the trial's client in a role. Its output also goes to a file with the trial's name.
func (t *trial) start(role string) *driver {
	log, err := os.OpenFile(filepath.Join(t.dir, t.name+".out"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	t.must(err)
	fmt.Fprintln(log, "#", role)
	args := slices.Concat(t.command[1:], []string{role, strings.Join(t.addresses, ","), t.name})
	d := &driver{t: t, cmd: exec.Command(t.command[0], args...), ended: make(chan struct{})}
	d.output = map[string][]string{}
	d.cmd.Stderr = log
	d.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	d.input, err = d.cmd.StdinPipe()
	t.must(err)
	out, err := d.cmd.StdoutPipe()
	t.must(err)
	t.must(d.cmd.Start())
	t.drivers = append(t.drivers, d)
	go func() {
		d.collect(io.TeeReader(out, log))
		fmt.Fprintln(log, "# exit:", d.cmd.Wait())
		log.Close()
		close(d.ended)
	}()
	return d
}

func (d *driver) collect(out io.Reader) {
	for lines := bufio.NewScanner(out); lines.Scan(); {
		word, rest, _ := strings.Cut(lines.Text(), " ")
		d.mu.Lock()
		d.output[word] = append(d.output[word], rest)
		d.mu.Unlock()
	}
}

// lines returns what the driver has printed after a word: record, ack or error.
func (d *driver) lines(word string) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.output[word])
}

func (d *driver) awaitRecord(value string) {
	d.t.until("the consumer gets "+value, func() bool { return slices.Contains(d.lines("record"), value) })
}

// send passes a record for each key to a producer. It does not wait for the producer to read them,
// so the previous call's records must have their results, and finish must follow.
func (d *driver) send(keys []string, value string, timestamp int64) {
	d.sending.Go(func() {
		for _, key := range keys {
			fmt.Fprintln(d.input, key, value, timestamp) // finish notices a producer that has failed.
		}
	})
}

// closeInput ends a producer's records, and a consumer's work on the record "busy".
func (d *driver) closeInput() {
	go func() {
		d.sending.Wait()
		d.input.Close()
	}()
}

func (d *driver) hasEnded() bool {
	select {
	case <-d.ended:
		return true
	default:
		return false
	}
}

// finish waits until a producer or an admin client has all its results.
func (d *driver) finish() {
	d.closeInput()
	d.t.until("the driver ends", d.hasEnded)
	if !d.cmd.ProcessState.Success() {
		d.t.Fatalf("the driver has failed: %v", d.cmd.ProcessState)
	}
}

// stop closes a consumer, as a deployment does.
func (d *driver) stop() {
	d.signal(syscall.SIGTERM)
	d.t.until("the consumer closes", d.hasEnded)
}

func (d *driver) signal(s syscall.Signal) { d.t.must(d.cmd.Process.Signal(s)) }

// whilePaused makes a change between two requests of the client, so that no race decides the count.
func (d *driver) whilePaused(change func()) {
	d.signal(syscall.SIGSTOP)
	change()
	d.signal(syscall.SIGCONT)
}

func (d *driver) kill() {
	d.cmd.Process.Kill()
	<-d.ended
}

// produce has the trial's client write a record for each key. It repeats sends that report an
// error, as some clients do while a topic is being created.
func (t *trial) produce(keys []string, value string, timestamp int64) {
	t.retry("the producer", func() error {
		producer := t.start("produce")
		producer.send(keys, value, timestamp)
		producer.finish()
		keys = missing(keys, producer.lines("ack"))
		if len(keys) > 0 {
			return fmt.Errorf("%d records are not acknowledged: %q", len(keys), producer.lines("error"))
		}
		return nil
	})
}
