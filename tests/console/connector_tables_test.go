//go:build integration

package console

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

func TestTablesShowTheirProgressAndNoSecrets(t *testing.T) {
	t.Parallel()
	ports, err := freeport.Find(1)
	must(t, err)
	ice := servers.StartIceberg(t, nil)
	n := startSecured(t, "console.connect.url="+ports[0], "offsets.topic.num.partitions=1",
		"transaction.state.log.num.partitions=1")
	address, _, _ := connectWorker(t, n, "--listen", ports[0], "--rest-allow-anonymous", "--allow-dir", ice.Warehouse)
	api, err := client.New(client.Options{URLs: []string{address}})
	must(t, err)
	_, err = n.Admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	must(t, err)
	must(t, n.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(`{"id":1}`)}).FirstErr())
	const secret = "hunter2"
	settings := map[string]string{"connector.class": "org.apache.iceberg.connect.IcebergSinkConnector",
		"topics": "orders", "iceberg.tables": "shop.orders,shop.audit", "iceberg.tables.auto-create-enabled": "true",
		"value.converter": "JsonConverter", "value.converter.schemas.enable": "false", "commit.interval.ms": "100",
		"iceberg.catalog.token": secret, "iceberg.catalog.header.X-Tenant": secret, "iceberg.credential": secret,
		"iceberg.kafka.sasl.jaas.config": secret}
	for _, setting := range ice.Settings() {
		name, value, _ := strings.Cut(setting, "=")
		settings[name] = value
	}
	_, err = api.Put(t.Context(), "lake", settings)
	must(t, err)
	expect := func(pattern string, get func() string) {
		t.Helper()
		wait.Equal(t, time.Minute, pattern, func() string {
			if got := get(); !regexp.MustCompile(pattern).MatchString(got) || strings.Contains(got, secret) {
				return got
			}
			return pattern
		})
	}
	get := func(path string) func() string {
		return func() string {
			response, err := http.Get(address + path)
			must(t, err)
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			must(t, err)
			return string(body)
		}
	}
	run := func(args ...string) func() string {
		return func() string {
			out, _ := broker.Command(t, args...).CombinedOutput()
			return string(out)
		}
	}
	const labels = `\{connector="lake",table="shop.orders"\} `
	expect(`(?s)table_behind_seconds`+labels+`0.*table_commit_timestamp_seconds`+labels+`\d{10}`, get("/metrics"))

	ice.SetDown(true)
	expect(`table_behind_seconds`+labels+`([2-9]|\d\d)`, get("/metrics"))
	expect(`(?s)outage: .*shop.orders +20\S+Z +0 +[1-9]`, run("connect", "status", "lake", "--url", address))
	expect(`X-Tenant":"\[hidden\]`, get("/connectors?expand=info&expand=status"))
	expect(`X-Tenant":"\[hidden\]`, get("/connectors/lake/tasks"))
	expect(`X-Tenant: \{env: `, run("export", "-b", n.Addr, "--connect", address, "--user", administrator,
		"--password-file", passwordFile(t, administrator)))
	tab := n.openAs(t, administrator)
	source := func() (html string) {
		tab.Call(&html, "() => document.documentElement.outerHTML")
		return html
	}
	tab.Visit("connector?name=lake")
	tab.Expect("Task 0 is waiting out an outage", "Last commit", "shop.audit\t")
	tab.Audit("connector-tables")
	expect(`\[hidden\]`, source)
	tab.Follow("Edit")
	expect(`\[hidden\]`, source)

	ice.SetDown(false)
	expect(`table_behind_seconds`+labels+`0`, get("/metrics"))
}
