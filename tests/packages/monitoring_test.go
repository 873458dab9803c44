//go:build integration

package packages

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/deploy/monitoring"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// query is an expression, and a text that is filled with the labels of its result.
type query struct{ Expr, LegendFormat string }

// queries returns those of the dashboard, with values for its variables, and those of the alerts.
func queries(t *testing.T) (all []query) {
	var dashboard struct {
		Panels     []struct{ Targets []query }
		Templating struct{ List []struct{ Query string } }
	}
	variables := strings.NewReplacer("$job", "troupe", "$instance", ".*", "$__rate_interval", "1m")
	must(t, json.Unmarshal([]byte(variables.Replace(read(t, deploy+"monitoring/dashboard.json"))), &dashboard))
	for _, p := range dashboard.Panels {
		all = append(all, p.Targets...)
	}
	for _, v := range dashboard.Templating.List {
		if m := regexp.MustCompile(`^label_values\((.*), (\w+)\)$`).FindStringSubmatch(v.Query); m != nil {
			all = append(all, query{m[1], "{{" + m[2] + "}}"})
		}
	}
	alerts, err := monitoring.Alerts()
	must(t, err)
	for _, a := range alerts {
		all = append(all, query{Expr: a.Expr})
	}
	return all
}

// servedMetrics returns the lines of a node that has had every kind of client.
func servedMetrics(t *testing.T) []string {
	ports, err := freeport.Find(2)
	must(t, err)
	certificates := t.TempDir()
	output(t, broker.Command(t, "cert", "create", "--nodes", "127.0.0.1", "--out", certificates))
	own := filepath.Join(certificates, "127.0.0.1.pem")
	b := broker.New(t, t.TempDir(), "--nats", ports[0], "--cluster", ports[1], "--set", "group.initial.rebalance.delay.ms=0",
		"--set", "cluster.tls.certificate="+own, "--set", "cluster.tls.key="+own, "--set", "cluster.tls.authority="+certificates+"/ca.pem",
		"--set", "remote.storage.url=file://"+t.TempDir(), "--set", "broker.rack=a")
	b.Start()
	output(t, broker.Command(t, "topic", "create", "archive", "--config", "remote.storage.enable=true", "-b", b.Addr))
	output(t, broker.Command(t, "budget", "set", "orders", "--bytes", "1GiB", "-b", b.Addr))
	output(t, broker.Command(t, "backup", "create", t.TempDir(), "-b", b.Addr))
	produce := broker.Command(t, "produce", "orders", "-b", b.Addr)
	produce.Stdin = strings.NewReader("one\ntwo\n")
	output(t, produce)
	output(t, broker.Command(t, "consume", "orders", "--group", "billing", "--from", "start", "--count", "1", "-b", b.Addr))
	output(t, broker.Command(t, "queue", "reset", "workers", "--topic", "orders", "--to", "start", "-b", b.Addr))
	source := broker.New(t, t.TempDir())
	source.Start()
	output(t, broker.Command(t, "mirror", "create", "old", "--from", source.Addr, "-b", b.Addr))
	conn, err := nats.Connect(ports[0])
	must(t, err)
	defer conn.Close()
	js, err := jetstream.New(conn)
	must(t, err)
	stream, err := js.CreateStream(context.Background(), jetstream.StreamConfig{Name: "events"})
	must(t, err)
	_, err = stream.CreateConsumer(context.Background(), jetstream.ConsumerConfig{Durable: "audit"})
	must(t, err)

	return awaitMetrics(t, b, "troupe_group_lag{", "troupe_group_progress{", "troupe_nats_consumer_pending_messages{",
		"troupe_disk_synced_bytes_total{", "troupe_queue_dead_total{", "troupe_mirror_time_left_seconds{",
		"\ntroupe_backup_last_timestamp_seconds", "troupe_topic_stored_bytes{", "troupe_budget_full{",
		"troupe_budget_used{")
}

// awaitMetrics returns the lines of a node once they contain some texts.
func awaitMetrics(t *testing.T, b *broker.Broker, wanted ...string) []string {
	var text []byte
	wait.NoError(t, patience, func() error {
		response, err := http.Get("http://" + b.HTTP + "/metrics")
		must(t, err)
		defer response.Body.Close()
		text, err = io.ReadAll(response.Body)
		for _, late := range wanted {
			if !strings.Contains(string(text), late) {
				return fmt.Errorf("the node does not serve %s", late)
			}
		}
		return err
	})
	return strings.Split(string(text), "\n")
}

// linkMetrics returns the lines of a node with a peer.
func linkMetrics(t *testing.T) []string {
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir(), NATS: true}, {Data: t.TempDir(), NATS: true}})
	return awaitMetrics(t, c.Node(1), `link="nats"`)
}

// certifiedMetrics returns the lines of a node with a client that has a certificate.
func certifiedMetrics(t *testing.T) []string {
	dir := t.TempDir()
	output(t, broker.Command(t, "cert", "create", "--nodes", "127.0.0.1", "--client", "anna", "--out", dir))
	b := broker.New(t, t.TempDir(), "--set=listener.security.protocol.map=PLAINTEXT:SSL",
		"--set=ssl.client.auth=required", "--set=ssl.keystore.location="+dir+"/127.0.0.1.pem",
		"--set=ssl.truststore.location="+dir+"/ca.pem", "--set=http.security.protocol=PLAINTEXT")
	b.Start()
	consumer := broker.Command(t, "consume", "orders", "-b", b.Addr, "--ca", dir+"/ca.pem", "--cert", dir+"/anna.pem")
	output(t, broker.Command(t, "topic", "create", "orders", "-b", b.Addr, "--ca", dir+"/ca.pem",
		"--cert", dir+"/anna.pem"))
	must(t, consumer.Start())
	defer func() {
		_ = consumer.Process.Kill()
		_ = consumer.Wait()
	}()
	return awaitMetrics(t, b, "troupe_certificate_connections{")
}

// incidentMetrics returns lines for the metrics that only an incident creates, with the labels that
// the binary declares.
func incidentMetrics(t *testing.T) (lines []string) {
	row := regexp.MustCompile("`(troupe_node_probation|troupe_expired_on_arrival_records_total|" +
		"troupe_\\w*throttled_seconds_total)` . \\w+ . ([\\w, ]+) ")
	for _, m := range row.FindAllStringSubmatch(output(t, broker.Command(t, "config", "metrics")), -1) {
		lines = append(lines, m[1]+"{"+strings.ReplaceAll(m[2], " ", "")+"}")
	}
	return lines
}

// operands splits joins, whose sides share only the labels of "on", and choices of two reasons.
func operands(all []query) (split []query) {
	join, choice := regexp.MustCompile(`\bon \([^)]*\)`), regexp.MustCompile(`(\w+)\{(reason|phase)=~"(\w+)\|(\w+)"\}`)
	for _, q := range all {
		expr := choice.ReplaceAllString(q.Expr, `${1}{$2="$3"} ${1}{$2="$4"}`)
		for _, side := range join.Split(expr, -1) {
			split = append(split, query{side + " " + join.FindString(expr), q.LegendFormat})
		}
	}
	return split
}

// TestQueriesUseServedMetrics checks the metrics, the labels and the values of labels.
func TestQueriesUseServedMetrics(t *testing.T) {
	t.Parallel()
	served := slices.Concat(servedMetrics(t), linkMetrics(t), certifiedMetrics(t), incidentMetrics(t),
		startTroubledWorker(t).metrics)
	metric := regexp.MustCompile(`\b((?:troupe|process|go)_\w+)(?:\{([^}]*)\})?`)
	labels := regexp.MustCompile(`\b(?:by|on) \(([^)]*)\)|\{\{(\w+)\}\}`)
	ofPrometheus := regexp.MustCompile(`^$|^(job|instance)\b`)
	verdicts := regexp.MustCompile(`progress=~?"[^"]*"`) // this node's group has only one of them
	for _, q := range operands(queries(t)) {
		q.Expr = verdicts.ReplaceAllString(q.Expr, "progress")
		var wanted []string
		for _, m := range labels.FindAllStringSubmatch(q.Expr+q.LegendFormat, -1) {
			wanted = append(wanted, strings.Split(m[1]+m[2], ", ")...)
		}
		for _, m := range metric.FindAllStringSubmatch(q.Expr, -1) {
			parts := slices.DeleteFunc(append(strings.Split(m[2], ", "), wanted...), ofPrometheus.MatchString)
			fits := func(line string) bool {
				rest, named := strings.CutPrefix(line, m[1])
				return named && strings.IndexAny(rest, "{ ") == 0 && !slices.ContainsFunc(parts, func(part string) bool {
					return !regexp.MustCompile(`[{,]` + regexp.QuoteMeta(part) + `[=,}]`).MatchString(rest)
				})
			}
			if !slices.ContainsFunc(served, fits) {
				t.Errorf("%s: the node serves no %s with %v", q.Expr, m[1], parts)
			}
		}
	}
}

func TestQueriesParse(t *testing.T) {
	t.Parallel()
	var rules []map[string]string
	for i, q := range queries(t) {
		rules = append(rules, map[string]string{"record": fmt.Sprint("query", i), "expr": q.Expr})
	}
	text, err := yaml.Marshal(map[string]any{"groups": []any{map[string]any{"name": "all", "rules": rules}}})
	must(t, err)
	file := filepath.Join(t.TempDir(), "rules.yaml")
	must(t, os.WriteFile(file, text, 0o600))
	output(t, exec.Command(tool(t, "promtool"), "check", "rules", file, deploy+"monitoring/alerts.yaml"))
}

func TestAlertsFire(t *testing.T) {
	t.Parallel()
	output(t, exec.Command(tool(t, "promtool"), "test", "rules", "testdata/alerts.yaml"))
	alerts, err := monitoring.Alerts()
	must(t, err)
	for _, a := range alerts {
		contains(t, read(t, "testdata/alerts.yaml"), `alertname="`+a.Name+`"`)
	}
}
