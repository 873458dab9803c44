package chaos

import (
	"bufio"
	"context"
	"encoding/gob"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/history"
)

// A trial is a run of one seed with some of its faults, in a process of its own: a testing.T cannot
// fail for a try, and the process keeps the function's output and global state away from the test.

// The environment of a trial names the call of Run that it is for, and the file for its history.
const (
	trialCallVariable = "TROUPE_CHAOS_TRIAL"
	trialFileVariable = "TROUPE_CHAOS_HISTORY"
)

var (
	// trialCall is empty unless this process is a trial.
	trialCall = os.Getenv(trialCallVariable)
	trialFile = os.Getenv(trialFileVariable)
	// A trial starts as this process did, before tests changed its directory and environment.
	startDir, _ = os.Getwd()
	startEnv    = os.Environ()
)

// A trial writes these lines into the test's output, before and after it has failed.
const (
	passingMark = "chaos: no failure so far"
	failedMark  = "chaos: the test has failed"
)

// The results of a trial that does not fail.
var (
	errPasses  = errors.New("it passes")
	errSkipped = errors.New("it is skipped")
)

// skippedSuffix makes the name of the history's file that of a file which marks a skipped trial.
const skippedSuffix = ".skipped"

// runTrial returns the history of a trial that fails.
func runTrial(ctx context.Context, s *seedRun, faults faultSet) (*history.History, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "chaos-trial-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	output, err := os.Create(filepath.Join(dir, "output"))
	if err != nil {
		return nil, err
	}
	defer output.Close()
	file := filepath.Join(dir, "history")
	command := exec.CommandContext(ctx, program, trialArgs(ctx, s, faults)...)
	command.Dir = startDir
	command.Env = append(slices.Clip(startEnv), trialCallVariable+"="+s.call, trialFileVariable+"="+file)
	command.Stdout = output
	ended := command.Run()
	h, err := loadHistory(file)
	_, notSkipped := os.Stat(file + skippedSuffix)
	switch {
	case err == nil:
	case notSkipped == nil:
		return nil, errSkipped
	case ctx.Err() != nil:
		return nil, errors.New("the time of -chaos.shrink is over")
	case command.ProcessState == nil:
		return nil, ended
	case ended != nil:
		return nil, fmt.Errorf("%w, or the test program fails before it ends (%v)", errPasses, ended)
	default:
		return nil, errPasses
	}
	if _, err := output.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	if position, text := firstFailure(output); text != "" {
		h.Position = position
		h.Failure = text
	}
	return h, nil
}

// trialArgs returns this process's arguments, followed by flags that override them.
func trialArgs(ctx context.Context, s *seedRun, faults faultSet) []string {
	args := slices.Clone(os.Args[1:max(1, len(os.Args)-flag.NArg())])
	if len(args) > 0 && args[len(args)-1] == "--" {
		args = args[:len(args)-1]
	}
	flag.Visit(func(f *flag.Flag) { // profiles, logs, counts and filters are for this process
		if strings.HasPrefix(f.Name, "test.") && f.Name != "test.short" {
			args = append(args, "-"+f.Name+"="+f.DefValue)
		}
	})
	deadline, _ := ctx.Deadline() // a trial ends even if this process is killed
	args = append(args, "-test.run="+runPattern(s.test), "-test.fullpath", "-test.timeout="+(time.Until(deadline)+time.Second).String(),
		fmt.Sprint("-chaos.seed=", s.seed), "-chaos.faults="+faults.String(), "--")
	return append(args, flag.Args()...)
}

// runPattern returns the value of -run for exactly this test.
func runPattern(test string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
}

func saveHistory(path string, h *history.History) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(gob.NewEncoder(f).Encode(h), f.Close())
}

func loadHistory(path string) (*history.History, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var h history.History
	return &h, gob.NewDecoder(bufio.NewReader(f)).Decode(&h)
}

var (
	// testMessage matches the first line of what t.Error and t.Log print.
	testMessage = regexp.MustCompile(`^( +)(\S.*?\.go):(\d+): ?(.*)`)
	logCall     = regexp.MustCompile(`(?i)\blog(f|ln)?\(`)
)

// firstFailure finds the message of the first failure in a trial's output. Package testing prints
// t.Log and t.Error alike, so it is the first message between the marks whose line calls no Log.
func firstFailure(output io.Reader) (position, text string) {
	// indent begins the further lines of the message that was found; empty after its last line.
	indent := ""
	logs := map[string]bool{}
	lines := bufio.NewScanner(output)
	lines.Buffer(nil, 64<<20)
	for lines.Scan() {
		printed := lines.Text()
		m := testMessage.FindStringSubmatch(printed)
		switch {
		case strings.HasSuffix(printed, failedMark):
			return position, text
		case strings.HasSuffix(printed, passingMark):
			position = ""
			text = ""
			indent = ""
		case indent != "" && strings.HasPrefix(printed, indent):
			text = history.Clip(strings.TrimSpace(text+"\n"+strings.TrimSpace(printed)), history.TextMax)
		case m != nil && position == "":
			at := m[2] + ":" + m[3]
			if _, known := logs[at]; !known {
				logs[at] = logCall.MatchString(sourceLine(m[2], m[3]))
			}
			if !logs[at] {
				position = filepath.Base(at)
				text = history.Clip(m[4], history.TextMax)
				indent = m[1] + "    "
			}
		default:
			indent = ""
		}
	}
	return "", ""
}

// sourceLine returns a line of a source file; empty if it cannot be read.
func sourceLine(path, number string) string {
	source, err := os.ReadFile(path)
	if err != nil { // -trimpath has replaced the directory
		source, _ = os.ReadFile(filepath.Join(startDir, filepath.Base(path)))
	}
	for i, text := range strings.Split(string(source), "\n") {
		if fmt.Sprint(i+1) == number {
			return text
		}
	}
	return ""
}
