//go:build integration

package compare

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/troupe-broker/troupe/tests/wait"
)

// step runs a line of a script. The package's comment describes the verbs.
func (r *run) step(verb string, args []string) (o outcome) {
	switch verb {
	case "troupe":
		o = r.step("local", r.withBroker(args...))
	case "local":
		o = r.execute("", r.build.program, args...)
		if slices.Contains(args, "--json") {
			o.parse = parseJSON
		} else if args[0] == "consume" {
			o.parse = parseLines
		}
	case "send":
		args, value := r.withBroker(append([]string{"produce", args[0]}, args[2:]...)...), args[1]
		o = r.execute(value+"\n", r.build.program, args...)
	case "work":
		o = r.work(args[0], args[1], args[2:])
	case "sql":
		o = r.sql(args[0])
	case "files":
		o = r.files(args[0])
	case "csv":
		o = r.export(args[0])
	case "reference":
		o = r.execute("", r.build.program, "config", args[0])
		o.parse = parseReference
	case "chart":
		o = r.execute("", findHelm(r.t), append([]string{"template", "troupe", r.build.chart}, args...)...)
		o.parse = parseObjects
	case "start":
		r.startBackground(args)
	case "stop":
		o = r.stopBackground()
	case "standby":
		r.startNode(r.standby)
	case "upgrade":
		r.upgrade()
	case "vary":
		r.varying = append(r.varying, args...)
	case "await":
		o = r.await(args[0], args[1:]...)
	case "sorted":
		o = r.step(args[0], args[1:])
		o.text = strings.Join(slices.Sorted(strings.Lines(o.text)), "")
	default:
		r.t.Fatalf("there is no step %s", verb)
	}
	return o
}

func (r *run) withBroker(args ...string) []string {
	if slices.Contains(args, "-b") {
		return args
	}
	return slices.Concat(args, []string{"-b", r.node.Addr})
}

// launch starts a program without the user's environment. finish waits for its end.
func (r *run) launch(ctx context.Context, input, program string, args []string) (p *os.Process, finish func() outcome) {
	var out, problems strings.Builder
	c := exec.CommandContext(ctx, program, args...)
	c.Dir = r.dir
	c.Env = []string{"HOME=" + r.dir, "TZ=UTC"}
	c.Stdin = strings.NewReader(input)
	c.Stdout = &out
	c.Stderr = &problems
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(r.t, c.Start())
	return c.Process, func() outcome {
		if err := c.Wait(); !c.ProcessState.Exited() {
			r.t.Errorf("%s: %v\n%s%s", c, err, &out, &problems)
		}
		return outcome{exit: c.ProcessState.ExitCode(), text: out.String(), problems: problems.String()}
	}
}

func (r *run) execute(input, program string, args ...string) outcome {
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	_, finish := r.launch(ctx, input, program, args)
	o := finish()
	must(r.t, ctx.Err())
	return o
}

func (r *run) startBackground(args []string) {
	process, finish := r.launch(r.t.Context(), "", r.build.program, r.withBroker(args...))
	stop := sync.OnceValue(func() outcome {
		_ = process.Signal(os.Interrupt) // finish reports an earlier end
		return finish()
	})
	r.stopBackground = stop
	r.t.Cleanup(func() {
		if o := stop(); r.t.Failed() {
			r.t.Logf("%s:\n%s", args, o.problems)
		}
	})
}

var busyQueue = regexp.MustCompile(`"(in_flight|dead_pending)": [1-9]|"indexing": true|"records": null`)

// work passes --count, with which the command takes one job at a time, in the broker's order.
func (r *run) work(group, topic string, flags []string) outcome {
	o := r.step("troupe", append([]string{"consume", topic, "--queue", group, "--until-end", "--count=1000",
		`--format=%v delivery %d\n`}, flags...))
	wait.For(r.t, patience, "the queue "+group, func() error {
		state := r.step("troupe", []string{"queue", "describe", group, "--json"})
		if state.exit != 0 || busyQueue.MatchString(state.text) {
			return fmt.Errorf("it is busy: %s%s", state.text, state.problems)
		}
		return nil
	})
	return o
}

func (r *run) sql(statements string) (o outcome) {
	results, err := r.database.PgConn().Exec(r.t.Context(), statements).ReadAll()
	if err != nil {
		return outcome{exit: 1, problems: err.Error()}
	}
	for _, result := range results {
		if result.CommandTag.Select() {
			o.parse = parseLines
		}
		for _, row := range result.Rows {
			for i := range row {
				if row[i] == nil {
					row[i] = []byte(`\N`)
				}
			}
			o.text += string(bytes.Join(row, []byte("|"))) + "\n"
		}
	}
	return o
}

func (r *run) files(pattern string) outcome {
	o := outcome{parse: parseLines}
	paths, err := filepath.Glob(filepath.Join(r.dir, pattern))
	must(r.t, err)
	for _, path := range paths {
		content, err := os.ReadFile(path)
		must(r.t, err)
		for _, line := range splitLines(string(content)) {
			o.text += path + ": " + line + "\n"
		}
	}
	return o
}

// export repeats a request while the console reports that it lacks an answer of the cluster.
func (r *run) export(path string) (o outcome) {
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	wait.Until(r.t, patience, path, func() bool {
		response, err := client.Get("http://" + r.node.HTTP + "/" + path)
		must(r.t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		must(r.t, err)
		o = outcome{exit: response.StatusCode}
		if response.StatusCode == http.StatusOK {
			o = outcome{text: string(body), parse: parseCSV}
		}
		return response.StatusCode < http.StatusInternalServerError
	})
	return o
}
