//go:build integration

package copies

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

func TestAnExportNamesRecordsThatAreDeletedWhileItReads(t *testing.T) {
	c := withSource(t, "-p 1", 0)
	const count = 600
	for i, test := range []struct {
		flags    string
		start    int
		exitCode int
	}{
		{"--until-end --read-committed=false", count - 10, 1}, {"--until-end", count, 1},
		{"--until-end --group part", count - 10, 1}, {"--until-end --group whole", count, 1},
		{"--from start --count 100", count - 100, 0},
	} {
		topic, records := fmt.Sprint("topic", i), numbered(0, count)
		for _, r := range records {
			r.Value = bytes.Repeat([]byte("x"), 50_000)
		}
		c.run("topic create -p 1 " + topic)
		c.write(topic, records, kgo.ProducerBatchCompression(kgo.NoCompression()))
		process, problems := c.command("consume "+topic+" "+test.flags), &bytes.Buffer{}
		process.Stderr = problems
		pipe, err := process.StdoutPipe()
		c.must(err)
		c.must(process.Start())
		stop := time.AfterFunc(patience, func() { _ = process.Process.Kill() })
		out := bufio.NewReader(pipe)
		_, err = out.Peek(1) // the full pipe now holds the command up
		c.must(err)
		c.run(fmt.Sprintf("topic delete-records %s=%d", topic, test.start))
		printed, err := io.ReadAll(out)
		c.must(err)
		_ = process.Wait() // the exit code is checked below
		stop.Stop()
		want := fmt.Sprintf("to %d were deleted before they were read", test.start-1)
		if test.exitCode == 1 {
			want = fmt.Sprintf("offsets %d %s", bytes.Count(printed, []byte("\n"))-(count-test.start), want)
		}
		code := process.ProcessState.ExitCode()
		if code != test.exitCode || !strings.Contains(problems.String(), want) {
			t.Errorf("%s: exit code %d, want %d and %q in:\n%s", test.flags, code, test.exitCode, want, problems)
		}
	}
}

func TestConsumeWarnsOfAStartThatIsDeleted(t *testing.T) {
	c := withSource(t, "-p 1", 10)
	c.run("group seek g a/0=2")
	c.run("topic delete-records a=end")
	c.runWithoutWarning("consume a --until-end")
	for _, flags := range []string{"--from 2", "--group g"} {
		c.run("consume a --until-end "+flags, "a/0: offsets 2 to 9 were deleted")
	}
}

func TestAnExportWarnsOfAbortedRecords(t *testing.T) {
	c := withSource(t, "-p 1", 0)
	const line = "consume a --until-end --json --read-committed=false"
	writer := c.client(kgo.TransactionalID("shop"), kgo.DefaultProduceTopic("a"))
	write := func() {
		c.must(writer.BeginTransaction())
		c.must(writer.ProduceSync(t.Context(), numbered(0, 1)...).FirstErr())
	}
	end := func(outcome kgo.TransactionEndTry, offset int64) {
		c.must(writer.EndTransaction(t.Context(), outcome))
		wait.Until(t, patience, "the marker is written", func() bool { return c.written("a") == offset })
	}
	write()
	end(kgo.TryCommit, 2)
	c.runWithoutWarning(line)
	write()
	c.run(line, "may have aborted records")
	end(kgo.TryAbort, 4)
	c.run(line, "has aborted records, such as offset 2 of a/0")
	if out := c.run("consume a --until-end --json"); strings.Count(out, "\n") != 1 {
		t.Errorf("by default it prints more than the committed record:\n%s", out)
	}
}
