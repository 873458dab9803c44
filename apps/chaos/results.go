package chaos

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// resultBytesMax limits the results of a run.
const resultBytesMax = 256 << 20

var errTooManyResults = errors.New("the results have more than 256 MiB")

// results counts how often each result is there.
type results map[string]int

func (r results) count() (count int) {
	for _, n := range r {
		count += n
	}
	return count
}

// readResults returns the lines of --results, and the committed records of --output.
func (r *run) readResults(ctx context.Context) (results, error) {
	ctx, cancel := context.WithTimeout(ctx, r.options.timeout)
	defer cancel()
	all := results{}
	if r.options.results != "" {
		if err := r.shell(ctx, r.options.results, all); err != nil {
			return nil, fmt.Errorf("--results fails: %w", err)
		}
	}
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	registry, err := rest.OpenDirect(r.service.registry, transport)
	if err != nil {
		return nil, err
	}
	// A decoder lists the schemas once, so it serves one reading: the service can register more.
	d := &decoder{registry: registry}
	for _, topic := range r.options.outputs {
		if err := r.readOutput(ctx, d, topic, all); err != nil {
			return nil, fmt.Errorf("read the topic %s: %w", topic, err)
		}
	}
	return all, nil
}

// readOutput adds the records of a topic as KEY|VALUE, after the topic's name if there are several.
func (r *run) readOutput(ctx context.Context, d *decoder, topic string, all results) error {
	ends, err := r.cluster.admin.ListCommittedOffsets(ctx, topic)
	if err != nil || ends.Error() != nil {
		return errors.Join(err, ends.Error())
	}
	q := logscan.Request{Topic: topic, Committed: true, SkipDeleted: true}
	for _, end := range ends[topic] {
		q.Spans = append(q.Spans, logscan.Span{Partition: end.Partition, End: end.Offset})
	}
	prefix, size, last := "", 0, map[string]string{}
	if len(r.options.outputs) > 1 {
		prefix = topic + ":"
	}
	err = logscan.Read(ctx, r.cluster.client, q, func(record *kgo.Record) error {
		key, keyErr := d.text(ctx, record.Key)
		value, err := d.text(ctx, record.Value)
		if err := cmp.Or(keyErr, err); err != nil {
			return err
		}
		result := prefix + value
		if record.Key != nil {
			result = prefix + key + "|" + value
		}
		switch size += len(result); {
		case size > resultBytesMax:
			return errTooManyResults
		case !r.options.lastPerKey || record.Key == nil:
			all[result]++
		case record.Value == nil:
			delete(last, string(record.Key))
		default:
			last[string(record.Key)] = result
		}
		return nil
	})
	for _, result := range last {
		all[result]++
	}
	return err
}

// shell runs a command of the user, and adds the lines that it prints.
//
// Its outputs are files and not pipes, so that a server which it starts cannot keep it from ending.
func (r *run) shell(ctx context.Context, command string, lines results) error {
	var outputs [2]*os.File
	for i := range outputs {
		file, err := os.CreateTemp("", "troupe-chaos-")
		if err != nil {
			return err
		}
		defer file.Close()
		if err := os.Remove(file.Name()); err != nil {
			return err
		}
		outputs[i] = file
	}
	cmd := exec.Command("/bin/sh", "-c", command)
	cmd.Env = environment(r.cluster.own, r.service.registry)
	cmd.Stdout = outputs[0]
	cmd.Stderr = outputs[1]
	g, err := startGroup(cmd)
	if err != nil {
		return err
	}
	if err := awaitShell(ctx, g, outputs); err != nil {
		g.kill()
		<-g.gone
		return err
	}
	if !g.state.Success() {
		problem, _ := io.ReadAll(io.NewSectionReader(outputs[1], 0, 1000)) // the state is enough
		return errors.New(strings.TrimSuffix(g.state.String()+": "+strings.TrimSpace(string(problem)), ": "))
	}
	scanner := bufio.NewScanner(io.NewSectionReader(outputs[0], 0, resultBytesMax))
	scanner.Buffer(nil, resultBytesMax)
	for scanner.Scan() {
		if line := scanner.Text(); strings.TrimSpace(line) != "" {
			lines[line]++
		}
	}
	return scanner.Err()
}

// awaitShell waits until a command has ended, takes too long or prints too much.
func awaitShell(ctx context.Context, g *group, outputs [2]*os.File) error {
	for began, hasEnded := time.Now(), false; !hasEnded; {
		select {
		case <-g.exited:
			hasEnded = true
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return fmt.Errorf("it has not ended after %s", text.Duration(time.Since(began)))
		}
		for _, file := range outputs {
			if found, err := file.Stat(); err == nil && found.Size() > resultBytesMax {
				return errTooManyResults
			}
		}
	}
	return nil
}
