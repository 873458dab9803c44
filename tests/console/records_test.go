//go:build integration

package console

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
)

func recordsProduce(t *testing.T, n *node, topic string, partitions int32, records ...*kgo.Record) {
	t.Helper()
	if partitions > 0 {
		_, err := n.Admin.CreateTopic(t.Context(), partitions, 1, nil, topic)
		must(t, err)
	}
	for _, r := range records {
		r.Topic = topic
	}
	must(t, n.Kafka.ProduceSync(t.Context(), records...).FirstErr())
}

// recordsRunCommand runs the command of the question on a page.
func recordsRunCommand(t *testing.T, tab *browser.Tab) {
	t.Helper()
	tab.Expect("Equivalent command")
	path, err := broker.Executable()
	must(t, err)
	directory := t.TempDir()
	must(t, os.Symlink(path, filepath.Join(directory, "troupe")))
	c := exec.CommandContext(t.Context(), "bash", "-c", tab.Text(".question code"))
	c.Env = []string{"PATH=" + directory + ":" + os.Getenv("PATH")}
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", c.Args[2], err, out)
	}
}

// recordsExported returns the lines of a topic's export, without offsets and times.
func recordsExported(tab *browser.Tab, topic string) (lines []string) {
	var file string
	tab.Call(&file, `async (topic) => (await fetch("records-export?topic=" + topic)).text()`, topic)
	for line := range strings.Lines(file) {
		partition, _, _ := strings.Cut(line, `"offset"`)
		_, content, _ := strings.Cut(line, `Z",`)
		lines = append(lines, partition+content)
	}
	return lines
}

func TestRecords(t *testing.T) {
	t.Parallel()
	n := start(t)
	var orders []*kgo.Record
	for i := range 70 {
		orders = append(orders, kgo.KeyStringRecord(fmt.Sprint("customer-", i%9),
			fmt.Sprintf(`{"id":%d,"status":"paid","total":%d.50,"items":[{"sku":"tea-%d","count":2}],"gift":null}`, 9007199254740993+i, 3*i, i)))
	}
	recordsProduce(t, n, "orders", 3, orders...)
	t.Run("search", func(t *testing.T) { recordsSearch(t, n) })
	t.Run("tail", func(t *testing.T) { recordsTail(t, n) })
	t.Run("produce", func(t *testing.T) { recordsProduceForm(t, n) })
	t.Run("redrive", func(t *testing.T) { recordsRedrive(t, n) })
}

func recordsSearch(t *testing.T, n *node) {
	recordsProduce(t, n, "orders", 0, &kgo.Record{Key: []byte(browser.Hostile), Value: fmt.Appendf(nil, `{%q:[%[1]q,1]}`, browser.Hostile),
		Headers: []kgo.RecordHeader{{Key: browser.Hostile, Value: []byte(browser.Hostile)}, {Key: "source", Value: []byte("shop")}}})
	tab := n.open(t)
	tab.Visit("records?topic=orders")
	tab.Call(nil, `() => document.querySelector(".records-row summary").click()`)
	tab.Expect("50 records", "Headers", "Produce again", browser.Hostile)
	tab.Audit("records")
	tab.Follow("Older")
	tab.Expect("21 records")
	tab.Press("Filter, columns and decoders")
	tab.Fill("columns", "status, total, items[0].sku, headers.source")
	tab.Follow("Search")
	tab.Follow("Older")
	tab.Expect("21 records", "items[0].sku", "tea-")
	tab.ExpectNot(`"gift"`)
	tab.Audit("records-columns")
	tab.Fill("filter", "value.id == 9007199254740993 &&")
	tab.Follow("Search")
	tab.Expect("The filter is not valid", "column 32")
	tab.Fill("filter", "value.id == 9007199254740993")
	tab.Follow("Search")
	tab.Expect("1 found in 71 records")
	tab.Press("Export")
	tab.Audit("records-filter")
	if file := tab.Download("This page as JSON lines"); strings.Count(file, "\n") != 1 || !strings.Contains(file, `{"id":9007199254740993,`) {
		t.Errorf("the export is %s", file)
	}
	tab.Call(nil, `() => document.querySelector(".records-row summary").click()`)
	tab.Expect("Download value")
	tab.Follow("Open the record")
	tab.Audit("record")
	if value := tab.Download("Download key"); value != "customer-0" {
		t.Errorf("the key is %q", value)
	}

	// The records take so long that events bring a part of the results.
	recordsProduce(t, n, "slow", 1)
	for range 40 {
		recordsProduce(t, n, "slow", 0, kgo.StringRecord("["+strings.Repeat("1,", 120)+"1]"))
	}
	tab.Visit("records?topic=slow&filter=value.all(a,value.all(b,a==b))")
	tab.Expect("40 found in 40 records")
}

func recordsTail(t *testing.T, n *node) {
	recordsProduce(t, n, "busy", 1, kgo.StringRecord("before"))
	tab := n.open(t)
	tab.Visit("records?topic=busy")
	tab.Follow("Live tail")
	recordsProduce(t, n, "busy", 0, kgo.StringRecord(browser.Hostile))
	tab.Expect(browser.Hostile, "before", "1 new")
	tab.Press("Pause")
	var flood []*kgo.Record
	for i := range 1100 {
		flood = append(flood, kgo.StringRecord(fmt.Sprint("number ", i)))
	}
	recordsProduce(t, n, "busy", 0, flood...)
	tab.ExpectNot("number 1099")
	tab.Press("Resume")
	tab.Expect("101 new, 1,000 skipped")
	if first := tab.Text(".records-row:first-child"); !strings.Contains(first, "number 1099") {
		t.Errorf("the first row is %q", first)
	}
	// A browser has six connections to a host.
	var status int
	tab.Call(&status, `async () => {
		const tails = Array.from({length: 6}, () => new EventSource("records-tail?topic=busy&live=on"));
		await Promise.all(tails.slice(0, 5).map((tail) => new Promise((opened) => { tail.onmessage = opened })));
		const response = await fetch("topics");
		for (const tail of tails) tail.close();
		return response.status;
	}`)
	if status != 200 {
		t.Errorf("beside many tails, a page has the status %d", status)
	}
	recordsProduce(t, n, "busy", 0, kgo.StringRecord("after a turn"))
	tab.Expect("after a turn", "102 new")
	// An audit of many rows is slow.
	tab.Call(nil, `() => { for (const row of [...document.querySelectorAll(".records-row")].slice(5, 95)) row.remove() }`)
	tab.Audit("records-tail")
}

func recordsProduceForm(t *testing.T, n *node) {
	registry, err := sr.NewClient(sr.URLs(n.Registry))
	must(t, err)
	tab := n.open(t)
	for i, fields := range [][]string{
		{"new-key", "-" + browser.Hostile, "new-value", "\ntwo 'lines'\n", "headers", "a=1\na=\nb=c=d"},
		{"new-key", "00ff", "key-as", "hex", "value-as", "null", "headers", "n\nb=AAE=", "headers-as", "base64"},
		{"key-as", "hex", "to", "3"},
		{"new-key", "k", "value-as", "schema", "new-value", `{"id": 9007199254740993}`},
	} {
		topic := fmt.Sprint("written", i)
		recordsProduce(t, n, topic, 5)
		if i == 3 {
			_, err = registry.CreateSchema(t.Context(), topic+"-value",
				sr.Schema{Schema: `{"type":"record","name":"R","fields":[{"name":"id","type":"long"}]}`})
			must(t, err)
		}
		tab.Visit("produce?topic=" + topic)
		tab.Fill(fields...)
		if i == 0 {
			tab.Audit("produce")
		}
		tab.Follow("Continue")
		if i == 0 {
			tab.Audit("produce-question")
		}
		recordsRunCommand(t, tab)
		tab.Confirm()
		tab.Expect("The record has offset 1 of partition")
		tab.Call(nil, `() => document.querySelector(".records-row summary").click()`)
		tab.Expect("Produce again")
		tab.Follow("Produce again")
		if i == 2 {
			tab.Fill("to", "3")
		}
		tab.Follow("Continue")
		tab.Confirm()
		if lines := recordsExported(tab, topic); len(lines) != 3 || lines[0] != lines[1] || lines[1] != lines[2] {
			t.Errorf("the command, the form and the repetition have written:\n%s", lines)
		}
	}
	_, err = n.Admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"confluent.value.schema.validation": new("true")}, "checked")
	must(t, err)
	tab.Visit("produce?topic=checked")
	tab.Fill("value-as", "json", "new-value", "{\n  nope")
	tab.Follow("Continue")
	tab.Expect("is not JSON at line 2, column 3")
	tab.Fill("value-as", "text")
	tab.Follow("Continue")
	tab.Confirm()
	tab.Expect("The broker has refused the record", "schema")
}

func recordsRedrive(t *testing.T, n *node) {
	amount := 11
	letter := func(reason string) *kgo.Record {
		amount++
		r := kgo.StringRecord(fmt.Sprintf(`{"amount":%d}`, amount))
		for _, h := range [][2]string{{"reason", reason}, {"group", browser.Hostile}, {"topic", "pay"}, {"partition", "0"}, {"offset", "0"}} {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: "dead-letter-" + h[0], Value: []byte(h[1])})
		}
		return r
	}
	recordsProduce(t, n, "pay", 1)
	recordsProduce(t, n, "pay.dead-letters", 1, letter("card declined"), letter(browser.Hostile), letter("card declined"), letter("timeout"))
	tab := n.open(t)
	tab.Visit("records?topic=pay.dead-letters")
	tab.Expect("card declined")
	tab.Audit("records-letters")
	tab.Follow("Redrive for " + browser.Hostile[:40] + "…")
	tab.Audit("redrive")
	tab.Fill("reason", "timeout", "since", "2h")
	tab.Follow("Continue")
	tab.Expect("Return 1 dead letter of")
	recordsRunCommand(t, tab)
	tab.Follow("Cancel")
	tab.Follow("Redrive for " + browser.Hostile[:40] + "…")
	tab.Follow("Continue")
	tab.Expect("Return 3 dead letters of", "card declined\tpay\t2")
	tab.Audit("redrive-question")
	tab.Confirm()
	tab.Expect("Returned 3 letters.")
	if lines := recordsExported(tab, "pay"); len(lines) != 4 {
		t.Errorf("the topic has %s", lines)
	}
}

func TestRecordsNeedTheirRights(t *testing.T) {
	t.Parallel()
	n := startSecured(t)
	recordsProduce(t, n, "open", 1, kgo.StringRecord("for ann"))
	recordsProduce(t, n, "closed", 1, kgo.StringRecord("classified"))
	n.addUser(t, "ann", kadm.NewACLs().Topics("open").Operations(kadm.OpRead), kadm.NewACLs().Topics("closed").Operations(kadm.OpDescribe))
	tab := n.openAs(t, "ann")
	tab.Visit("records?topic=open")
	tab.Expect("for ann")
	tab.ExpectNot("./produce?")
	for _, address := range []string{"produce?topic=open", "records?topic=closed", "record?topic=closed&partition=0&offset=0",
		"record-download?topic=closed&partition=0&offset=0", "records-export?topic=closed"} {
		if status := tab.Visit(address); status != http.StatusForbidden {
			t.Errorf("%s has the status %d", address, status)
		}
	}
	for _, address := range []string{"records-search?topic=closed", "records-search?topic=closed&order=oldest"} {
		var events string
		tab.Call(&events, `async (address) => (await fetch(address)).text()`, address)
		if strings.Contains(events, "classified") || !strings.Contains(events, "You do not have permission") {
			t.Errorf("%s sends %s", address, events)
		}
	}
	tab.Visit("redrive?group=g&topic=closed")
	if status := tab.Follow("Continue"); status != http.StatusForbidden {
		t.Errorf("a redrive has the status %d: %s", status, tab.Text("main"))
	}
}
