//go:build integration

package kinds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/tests/broker"
)

const importedTopic, exportedTopic = "imported", "exported"

func init() {
	register(kind{name: "source", title: "Source connector", topics: []string{importedTopic},
		promise: "Each line of the file is in the topic exactly once, even one that the cluster had lost.",
		build: func(s *site) workload {
			return &fileSource{connectorWorker: connectorWorker{site: s, name: importedTopic, ledger: s.newLedger()}}
		}},
		kind{name: "sink", title: "Sink connector", topics: []string{exportedTopic},
			promise: "Each record of the topic is in the file exactly once.",
			build: func(s *site) workload {
				return &fileSink{connectorWorker: connectorWorker{site: s, name: exportedTopic, ledger: s.newLedger()}}
			}})
}

var connectorReady = regexp.MustCompile(`ready url=(\S+) `)

// connectorWorker is a process with one connector, whose settings only the cluster keeps.
type connectorWorker struct {
	site   *site
	ledger *ledger
	// name is that of the connector, its topic and its group of workers.
	name, file string
	process    *exec.Cmd
	rest       *client.Client
}

// createConnector leaves the worker running.
func (w *connectorWorker) createConnector(ctx context.Context, class, topicSetting string) error {
	if err := w.createWorker(ctx); err != nil {
		return err
	}
	return w.put(ctx, map[string]string{"connector.class": class, topicSetting: w.name,
		"file": w.file, "key.converter": "StringConverter", "value.converter": "StringConverter"})
}

func (w *connectorWorker) createWorker(ctx context.Context) error {
	w.file = filepath.Join(w.site.t.TempDir(), "lines")
	w.site.t.Cleanup(w.stop)
	return cmp.Or(os.WriteFile(w.file, nil, 0o600), w.site.createTopic(ctx, w.name, 2), w.start(ctx))
}

func (w *connectorWorker) put(ctx context.Context, settings map[string]string) error {
	return insist(ctx, func() error {
		_, err := w.rest.Put(ctx, w.name, settings)
		return err
	})
}

func (w *connectorWorker) logPath() string { return filepath.Join(filepath.Dir(w.file), "worker.log") }

func (w *connectorWorker) start(ctx context.Context) error {
	if w.process != nil {
		return nil
	}
	log, err := os.Create(w.logPath())
	if err != nil {
		return err
	}
	defer log.Close()
	process := broker.Command(w.site.t, "connect", "worker", "--group", w.name, "--listen", "127.0.0.1:0",
		"--allow-dir", filepath.Dir(w.file), "-b", w.site.properties)
	process.Path = w.site.program()
	process.Stdout = log
	process.Stderr = log
	process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := process.Start(); err != nil {
		return err
	}
	w.process = process
	return insist(ctx, func() error {
		output, err := os.ReadFile(log.Name())
		ready := connectorReady.FindSubmatch(output)
		if ready == nil {
			return cmp.Or(err, fmt.Errorf("the worker is not ready: %s", output))
		}
		w.rest, err = client.New(client.Options{URLs: []string{string(ready[1])}})
		return err
	})
}

func (w *connectorWorker) stop() {
	if w.rest != nil {
		w.rest.Close()
		w.rest = nil
	}
	if process := w.process; process != nil {
		w.process = nil
		_ = process.Process.Signal(syscall.SIGTERM) // it may have ended
		defer time.AfterFunc(8*time.Second, func() { process.Process.Kill() }).Stop()
		_ = process.Wait() // a dead cluster fails its last commit
	}
}

// compare returns an error unless the task runs, and judge accepts the file's and the topic's IDs.
func (w *connectorWorker) compare(ctx context.Context, judge func(lines, records []int) error) error {
	records, readErr := w.site.read(ctx, w.name)
	content, fileErr := os.ReadFile(w.file)
	var lines []int
	for line := range strings.FieldsSeq(string(content)) {
		id, _ := strconv.Atoi(line)
		lines = append(lines, id)
	}
	return w.withStatus(ctx, cmp.Or(readErr, fileErr, judge(lines, idsOf(records))))
}

// withStatus adds the task's status to the result of a check, which fails unless the task runs.
func (w *connectorWorker) withStatus(ctx context.Context, result error) error {
	status, err := w.rest.Status(ctx, w.name)
	err = cmp.Or(err, result)
	if err != nil || len(status.Tasks) != 1 || status.Tasks[0].State != "RUNNING" {
		return errors.Join(err, fmt.Errorf("the tasks are %+v", status.Tasks))
	}
	return nil
}

// notCopied returns an error if a copy lacks IDs of its original. No setback excuses that.
func notCopied(original, copied []int) error {
	isCopied := func(id int) bool { return slices.Contains(copied, id) }
	return listError("missing in the copy", slices.DeleteFunc(slices.Clone(original), isCopied))
}

func (w *connectorWorker) remove(ctx context.Context) error {
	defer w.stop()
	if err := w.start(ctx); err != nil {
		return err
	}
	return cmp.Or(w.rest.Purge(ctx, w.name), w.site.deleteTopics(ctx, w.name))
}

type fileSource struct{ connectorWorker }

func (s *fileSource) create(ctx context.Context) error {
	return s.createConnector(ctx, "FileStreamSource", "topic")
}

func (s *fileSource) step(context.Context) error {
	return s.ledger.record(func(id int) error {
		file, err := os.OpenFile(s.file, os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintln(file, id)
		return errors.Join(err, file.Close())
	})
}

func (s *fileSource) check(ctx context.Context) error {
	return s.compare(ctx, func(lines, records []int) error {
		return cmp.Or(s.ledger.exactlyOnce(records), notCopied(lines, records))
	})
}

func (s *fileSource) plantLoss(ctx context.Context) error { return s.site.dropRecords(ctx, s.name) }

type fileSink struct {
	connectorWorker
	producer *kgo.Client
}

func (s *fileSink) create(ctx context.Context) error {
	return s.createConnector(ctx, "FileStreamSink", "topics")
}

func (s *fileSink) start(ctx context.Context) (err error) {
	s.producer, err = s.site.client()
	return cmp.Or(err, s.connectorWorker.start(ctx))
}

func (s *fileSink) stop() {
	if s.producer != nil {
		s.producer.Close()
		s.producer = nil
	}
	s.connectorWorker.stop()
}

func (s *fileSink) step(ctx context.Context) error {
	return s.ledger.record(func(id int) error { return sendRecord(ctx, s.producer, numbered(s.name, id)) })
}

func (s *fileSink) check(ctx context.Context) error {
	return s.compare(ctx, func(lines, records []int) error {
		return cmp.Or(s.ledger.exactlyOnce(lines), notCopied(records, lines))
	})
}

// plantLoss deletes a record before the sink has read it.
func (s *fileSink) plantLoss(ctx context.Context) error {
	return cmp.Or(s.ledger.record(func(id int) error { return sendRecord(ctx, s.site.admin, numbered(s.name, id)) }),
		s.site.dropRecords(ctx, s.name))
}
