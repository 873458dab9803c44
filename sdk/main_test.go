package sdk_test

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk"
)

// TestMain runs a broker, which the examples find through TROUPE_BOOTSTRAP, as programs do. It is
// another process: if the tests imported the broker, "go mod tidy" would add all of its
// dependencies to the go.sum of programs that use this package.
func TestMain(m *testing.M) {
	code, err := withBroker(m.Run)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func withBroker(run func() int) (code int, err error) {
	dir, err := os.MkdirTemp("", "troupe-sdk-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	executable = os.Getenv("TROUPE_TEST_BINARY")
	if executable == "" {
		which := exec.Command("go", "run", "../tests/broker/which")
		which.Stderr = os.Stderr
		path, err := which.Output()
		if err != nil {
			return 0, fmt.Errorf("building the broker: %w", err)
		}
		executable = string(path)
	}
	broker, address, err := startBroker(filepath.Join(dir, "data"))
	if err != nil {
		return 0, err
	}
	defer func() {
		broker.Process.Signal(syscall.SIGTERM)
		err = errors.Join(err, broker.Wait())
	}()
	before := runtime.NumGoroutine()
	os.Setenv("TROUPE_BOOTSTRAP", address)
	client, err = sdk.Connect(ctx, "")
	if err != nil {
		return 0, err
	}
	sdk.SetReturnTimeout(time.Second)
	code = run()
	return code, errors.Join(client.Close(), checkGoroutines(before))
}

// executable is the path of the command.
var executable string

// startBroker starts a broker on a free port. more has further arguments.
func startBroker(data string, more ...string) (broker *exec.Cmd, address string, err error) {
	broker = exec.Command(executable, append([]string{"server", "--data", data, "--listeners", "PLAINTEXT://127.0.0.1:0", "--http", "127.0.0.1:0",
		"--set", "log.level=warn", "--set", "num.partitions=4", "--set", "group.initial.rebalance.delay.ms=0", "--set", "log.durability=replicated"}, more...)...)
	broker.Env = slices.DeleteFunc(os.Environ(), func(e string) bool { return strings.HasPrefix(e, "TROUPE_") })
	broker.Stderr = os.Stderr
	ready, err := broker.StdoutPipe()
	if err == nil {
		err = broker.Start()
	}
	if err != nil {
		return nil, "", err
	}
	line, err := bufio.NewReader(ready).ReadString('\n')
	if err == nil {
		_, err = fmt.Sscanf(line, "ready kafka=%s", &address)
	}
	if err != nil {
		return nil, "", errors.Join(fmt.Errorf("the broker did not start: %q: %w", line, err), broker.Process.Kill(), broker.Wait())
	}
	return broker, address, nil
}

// checkGoroutines returns an error if there are more goroutines than before.
func checkGoroutines(before int) error {
	for range 100 {
		if runtime.NumGoroutine() <= before {
			return nil
		}
		time.Sleep(20 * time.Millisecond)
	}
	stacks := make([]byte, 1<<20)
	return fmt.Errorf("goroutines are left:\n%s", stacks[:runtime.Stack(stacks, true)])
}
