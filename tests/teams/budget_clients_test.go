//go:build integration

package teams

import (
	"bufio"
	"fmt"
	"os/exec"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// librdkafka would answer OUT_OF_ORDER_SEQUENCE_NUMBER with a commit that stalls for a minute.
func TestTransactionsOfLibrdkafkaResumeAfterAFullBudget(t *testing.T) {
	t.Parallel()
	addr := broker.Serve(t, nil)
	troupe := func(args ...string) { must(t, broker.Command(t, append(args, "-b", addr)...).Run()) }
	troupe("topic", "create", "pay.in", "-p", "3")
	producer := exec.CommandContext(t.Context(), servers.ConfluentPython(t), "testdata/transactions.py", addr)
	in, err := producer.StdinPipe()
	must(t, err)
	out, err := producer.StdoutPipe()
	must(t, err)
	must(t, producer.Start())
	defer producer.Wait()
	defer in.Close()
	results := bufio.NewScanner(out)
	transact := func() string {
		fmt.Fprintln(in)
		if !results.Scan() || results.Text() == "OUT_OF_ORDER_SEQUENCE_NUMBER" {
			t.Fatalf("a transaction has ended with %q", results.Text())
		}
		return results.Text()
	}
	transact()
	troupe("budget", "set", "pay.", "--bytes", "1KiB")
	for range 8 {
		wait.Until(t, patience, "the budget is full", func() bool { return transact() == "POLICY_VIOLATION" })
	}
	troupe("budget", "set", "pay.", "--bytes", "1GiB")
	wait.Until(t, patience, "a transaction commits", func() bool { return transact() == "committed" })
}
