package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// stepTimeout leaves JetStream the time to fill a bucket with one sync for each of a million keys.
const stepTimeout = 15 * time.Minute

// endpoint is a broker or a cluster that runs.
type endpoint struct {
	name, bootstrap string
	pids            []int
	replicas        int
	// data is the directory with its files, if that is known.
	data string
}

// result is the line of JSON that a command has printed.
type result map[string]any

func (r result) number(name string) float64 {
	value, _ := r[name].(float64)
	return value
}

// resultOf runs a program that prints a line of JSON.
func resultOf(ctx context.Context, program string, args ...string) (r result, err error) {
	ctx, stop := context.WithTimeout(ctx, stepTimeout)
	defer stop()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &r)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", strings.Join(args, " "), err)
	}
	return r, nil
}

func (e *endpoint) pidList(separator string) string {
	var words []string
	for _, pid := range e.pids {
		words = append(words, strconv.Itoa(pid))
	}
	return strings.Join(words, separator)
}

func newTopicName() string { return fmt.Sprint("load", time.Now().UnixNano()) }

// run runs commands of this program on a topic, each in a process of its own, and returns the
// result of the last. The topic stays.
func (e *endpoint) run(ctx context.Context, topic string, commands ...[]string) (r result, err error) {
	self, err := os.Executable()
	common := []string{"--bootstrap", e.bootstrap, "--pids", e.pidList(","), "--rf", strconv.Itoa(e.replicas), "--topic", topic, "--keep"}
	for _, args := range commands {
		if err != nil {
			break
		}
		args = slices.Concat(args, common)
		if args[0] == "client" {
			r, err = clientResult(ctx, append(args, "--ca", filepath.Join(e.data, authorityFile)))
		} else {
			r, err = resultOf(ctx, self, args...)
		}
	}
	return r, err
}

// remove deletes a topic, and waits until its files are gone.
func (e *endpoint) remove(ctx context.Context, topic string) error {
	ctx, stop := context.WithTimeout(ctx, 2*time.Minute)
	defer stop()
	t, err := connect(&options{bootstrap: e.bootstrap})
	if err != nil {
		return err
	}
	defer t.close()
	if err := t.remove(ctx, topic); err != nil {
		return fmt.Errorf("deleting %s: %w", topic, err)
	}
	for e.data != "" && hasFilesOf(os.DirFS(e.data), topic) {
		if ctx.Err() != nil {
			return fmt.Errorf("the files of %s are not deleted: %w", topic, ctx.Err())
		}
		sleep(ctx, 100*time.Millisecond)
	}
	return nil
}
