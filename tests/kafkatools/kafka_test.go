//go:build integration

package kafkatools

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

// result is all that a script sees of a tool.
type result struct {
	code int
	out  string
}

// kafka runs Kafka's own tools in one JVM.
type kafka struct {
	bin       string
	requests  io.Writer
	responses *bufio.Reader
}

func startKafka(t *testing.T) *kafka {
	bin := broker.KafkaTools(t)
	// The script that starts any class has the class path, and java compiles a source file itself.
	jvm := exec.Command(filepath.Join(bin, "run-class.sh"), filepath.Join("testdata", "Tools.java"))
	requests, err := jvm.StdinPipe()
	must(t, err)
	responses, err := jvm.StdoutPipe()
	must(t, err)
	if *verbose {
		jvm.Stderr = os.Stderr
	}
	must(t, jvm.Start())
	t.Cleanup(func() {
		jvm.Process.Kill()
		jvm.Wait()
	})
	return &kafka{bin, requests, bufio.NewReader(responses)}
}

func (k *kafka) run(t *testing.T, tool, in string, args []string) result {
	script, err := os.ReadFile(filepath.Join(k.bin, tool+".sh"))
	must(t, err)
	words := strings.Fields(string(script)) // ends with: CLASS "$@"
	var fields []string
	for _, field := range append([]string{words[len(words)-2], in}, args...) {
		fields = append(fields, base64.StdEncoding.EncodeToString([]byte(field)))
	}
	fmt.Fprintln(k.requests, strings.Join(fields, " "))
	line, err := k.responses.ReadString('\n')
	if err != nil {
		t.Fatalf("the JVM has ended at %s %q; -verbose shows why: %v", tool, args, err)
	}
	status, encoded, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
	code, err := strconv.Atoi(status)
	must(t, err)
	out, err := base64.StdEncoding.DecodeString(encoded)
	must(t, err)
	return result{code, string(out)}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
