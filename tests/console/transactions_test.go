//go:build integration

package console

import (
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
)

// txnBegin leaves a transaction open in orders.
func txnBegin(t *testing.T, n *node, id string) *kgo.Client {
	t.Helper()
	client := n.NewClient(t, loginOf(administrator), kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	must(t, client.BeginTransaction())
	must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("v")}).FirstErr())
	broker.AwaitCoordinators(t, n.Kafka)
	return client
}

// txnRunShown runs the command of a question in bash, as the administrator.
func txnRunShown(t *testing.T, tab *browser.Tab) {
	t.Helper()
	line := strings.TrimSpace(tab.Text("main pre"))
	c := exec.CommandContext(t.Context(), "bash", "-c", `troupe() { "$0" "$@"; }; `+line, broker.Command(t).Path)
	c.Env = append(os.Environ(), "TROUPE_PASSWORD="+passwordOf(administrator))
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

func TestTransactions(t *testing.T) {
	t.Parallel()
	n := startSecured(t, broker.NoVerification+"=false", "transaction.state.log.num.partitions=2")
	for _, topic := range []string{"orders", "payments"} {
		_, err := n.Admin.CreateTopic(t.Context(), 2, 1, nil, topic)
		must(t, err)
		awaitTopic(t, n.Kafka, topic)
	}
	tab := n.openAs(t, administrator)
	tab.Visit("transactions")
	tab.Expect("There is no transactional ID")
	must(t, txnBegin(t, n, "audit-0").EndTransaction(t.Context(), kgo.TryCommit))
	txnBegin(t, n, "billing-0")
	txnBegin(t, n, browser.Hostile)
	broker.HangTransaction(t, n.Kafka, "late", "payments")

	tab.Visit("transactions")
	tab.Expect("No coordinator tracks these", "payments/0", "Committed", browser.Hostile)
	if rows := tab.Text("main tbody"); strings.Index(rows, "billing-0") > strings.Index(rows, "audit-0") {
		t.Errorf("open transactions are not first: %s", rows)
	}
	tab.Audit("transactions")
	tab.Visit("transaction?id=late")
	tab.Expect("hangs in payments/0")
	tab.Audit("transaction-hanging")
	tab.Visit("transaction?id=" + url.QueryEscape(browser.Hostile))
	tab.Expect("has been open for", "orders/")
	tab.Audit("transaction")

	t.Run("few rights", func(t *testing.T) { txnTestFewRights(t, n) })

	tab = n.openAs(t, administrator)
	tab.Visit("transaction?id=" + url.QueryEscape(browser.Hostile))
	tab.Follow("End transaction")
	tab.Audit("transaction-end")
	txnRunShown(t, tab)
	if status := tab.Confirm(); status != http.StatusConflict {
		t.Errorf("ending it again has the status %d", status)
	}
	tab.Visit("transaction?id=billing-0")
	tab.Follow("End transaction")
	tab.Confirm()
	tab.Expect("The transaction has ended.", "No transaction is open")

	tab.Visit("transactions")
	tab.Follow("Abort")
	tab.Audit("transaction-abort")
	tab.Confirm()
	tab.Expect("aborted in 1 partition")
	broker.HangTransaction(t, n.Kafka, "later", "payments")
	tab.Visit("transactions")
	tab.Follow("Abort")
	txnRunShown(t, tab)
	list, err := admin.NewClient(n.Kafka).ListTransactions(t.Context())
	if err != nil || len(list.Hanging) > 0 || list.Transactions[0].IsOpen() {
		t.Errorf("%+v, %v", list, err)
	}
	if status := tab.Visit("transaction?id=nobody"); status != http.StatusNotFound {
		t.Errorf("a missing ID has the status %d", status)
	}
}

// txnTestFewRights checks that a transaction which a user may not see does not count as hanging.
func txnTestFewRights(t *testing.T, n *node) {
	n.addUser(t, "reader", kadm.NewACLs().Topics("orders", "payments").Operations(kadm.OpRead),
		kadm.NewACLs().TransactionalIDs("billing-0", "late").Operations(kadm.OpDescribe))
	tab := n.openAs(t, "reader")
	tab.Visit("transactions")
	tab.Expect("billing-0", "payments/0", "It is unknown whether transactions hang")
	tab.ExpectNot("audit-0", "orders/", "transaction-abort")
	if status := tab.Visit("transaction?id=audit-0"); status != http.StatusForbidden {
		t.Errorf("a hidden ID has the status %d", status)
	}
	tab.Visit("transaction-end?id=billing-0")
	if status := tab.Confirm(); status != http.StatusForbidden {
		t.Errorf("ending without the right has the status %d", status)
	}
}

// A frozen coordinator stops no answer, also as the first seed, and its transactions do not hang.
func TestTransactionsWithFrozenNode(t *testing.T) {
	t.Parallel()
	n, cluster := startThree(t, "broker.session.timeout.ms=120000", "transaction.state.log.num.partitions=3")
	_, err := n.Admin.CreateTopic(t.Context(), 3, 3, nil, "orders")
	must(t, err)
	awaitTopic(t, n.Kafka, "orders")
	producer := cluster.NewClient(t, kgo.TransactionalID("billing"), kgo.TransactionTimeout(10*time.Minute))
	must(t, producer.BeginTransaction())
	must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	described, err := admin.NewClient(n.Kafka).DescribeTransaction(t.Context(), "billing")
	must(t, err)
	frozen, other := cluster.Node(described.Coordinator), cluster.Node(described.Coordinator%3+1)
	tab := browser.Open(t, "http://"+other.HTTP)
	tab.Visit("transactions")
	frozen.Signal(syscall.SIGSTOP)
	defer frozen.Signal(syscall.SIGCONT)

	began := time.Now()
	out, _ := broker.Command(t, "explain", "transaction", "billing", "-b", frozen.Addr+","+other.Addr).CombinedOutput()
	t.Logf("after %v: %s", time.Since(began), out)
	// The cluster may have replaced the coordinator meanwhile.
	if !strings.Contains(string(out), "The transaction billing") || strings.Contains(string(out), "hangs") {
		t.Errorf("%s", out)
	}
	if status := tab.Visit("transactions"); status != http.StatusOK {
		t.Errorf("the list has the status %d", status)
	}
	tab.ExpectNot("transaction-abort")
}
