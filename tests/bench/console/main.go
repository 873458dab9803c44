// Command console fills a node with topics and groups, and times the console's list pages over
// HTTP. It prints the median of each page, and the CPU time of the node for one request.
//
//	go run ./tests/bench/console -troupe ./troupe -partitions 5000 -groups 2000
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// options are the flags.
type options struct {
	binary                               string
	partitions, perTopic, groups, rounds int
}

// pages are the rows of the result.
var pages = []string{"", "topics", "topics?topics.sort=-lag", "topic?name=t-0", "partitions?topic=t-0", "topic-clients?topic=t-0",
	"topic-settings?topic=t-0", "groups", "groups?groups.sort=-lag", "groups?groups.sort=-behind", "group?name=g-0", "transactions"}

func main() {
	var o options
	flag.StringVar(&o.binary, "troupe", "troupe", "the binary")
	flag.IntVar(&o.partitions, "partitions", 5000, "partitions in all")
	flag.IntVar(&o.perTopic, "per-topic", 10, "partitions of a topic")
	flag.IntVar(&o.groups, "groups", 2000, "groups; g-0 reads all of t-0, and each other up to ten partitions")
	flag.IntVar(&o.rounds, "rounds", 5, "requests for each page")
	flag.Parse()
	if flag.NArg() > 0 {
		pages = flag.Args()
	}
	if o.perTopic < 1 || o.partitions < o.perTopic || o.rounds < 1 {
		log.Fatal("there must be a topic with a partition, and a round")
	}
	if err := run(context.Background(), o); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, o options) error {
	data, err := os.MkdirTemp("", "troupe-console-bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(data)
	server := exec.Command(o.binary, "server", "--data", data, "--listeners", "PLAINTEXT://127.0.0.1:0", "--http", "127.0.0.1:0")
	out, err := server.StdoutPipe()
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		return err
	}
	defer server.Wait()
	defer server.Process.Kill()
	line, _ := bufio.NewReader(out).ReadString('\n')
	ready := map[string]string{}
	for field := range strings.FieldsSeq(line) {
		name, value, _ := strings.Cut(field, "=")
		ready[name] = value
	}
	if ready["kafka"] == "" || ready["console"] == "" {
		return fmt.Errorf("the node has not started: %q", line)
	}
	if err := fill(ctx, ready["kafka"], o); err != nil {
		return err
	}
	fmt.Printf("%-30s %9s %9s\n", "PAGE", "MEDIAN", "CPU")
	for _, page := range pages {
		median, cpu, err := measure(strings.TrimSuffix(ready["console"], "/")+"/"+page, server.Process.Pid, o.rounds)
		if err != nil {
			return fmt.Errorf("/%s: %w", page, err)
		}
		fmt.Printf("%-30s %6d ms %6d ms\n", "/"+page, median.Milliseconds(), cpu.Milliseconds())
	}
	return nil
}

// measure does not count the first request, which opens connections.
func measure(url string, pid, rounds int) (median, cpu time.Duration, err error) {
	if err := get(url); err != nil {
		return 0, 0, err
	}
	var times []time.Duration
	before := cpuTime(pid)
	for range rounds {
		began := time.Now()
		if err := get(url); err != nil {
			return 0, 0, err
		}
		times = append(times, time.Since(began))
	}
	slices.Sort(times)
	return times[rounds/2], (cpuTime(pid) - before) / time.Duration(rounds), nil
}

func get(url string) error {
	response, err := http.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

// cpuTime returns the user and system time of a process on Linux, and 0 elsewhere.
func cpuTime(pid int) (sum time.Duration) {
	const userField, tick = 11, 10 * time.Millisecond // counted after the name
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	for i := userField; i < min(userField+2, len(fields)); i++ {
		ticks, _ := strconv.Atoi(fields[i])
		sum += time.Duration(ticks) * tick
	}
	return sum
}
