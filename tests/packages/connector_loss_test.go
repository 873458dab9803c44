//go:build integration

package packages

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// lossNames are written out, because operators' own alert rules have them as labels.
var lossNames = []string{"lost", "missing rows", "missing deletes", "missing values", "missing changes",
	"replaced table", "unverified", "created late", "deleted rows", "moved keys"}

type idleSource struct{}

func (idleSource) Close() error { return nil }

func (idleSource) Poll(ctx context.Context) (connect.Batch, error) {
	<-ctx.Done()
	return connect.Batch{}, ctx.Err()
}

// troubledConnector reports a hundred details, and then the one in its setting.
var troubledConnector = &connect.Connector{Class: "test.TroubledConnector",
	Settings: []connect.Setting{{Name: "detail"}, {Name: "text"}},
	Inspect: func(context.Context, *connect.Task) (map[string]string, error) {
		return map[string]string{tablestatus.RetainedWAL: "1.5 GiB"}, nil
	},
	OpenSource: func(_ context.Context, t *connect.SourceTask) (connect.Source, error) {
		if t.Config.Text("detail") == "" {
			return nil, errors.New("the database is down")
		}
		for i := range 100 {
			t.Report(fmt.Sprint("a note ", i), "nothing")
		}
		t.Report(t.Config.Text("detail"), t.Config.Text("text"))
		return idleSource{}, nil
	}}

// troubledWorker runs a connector for each loss, a failed one, and one with a stopped table.
type troubledWorker struct {
	brokers, url string
	metrics      []string
}

func startTroubledWorker(t *testing.T) (w troubledWorker) {
	w.brokers = broker.Serve(t, map[string]string{"group.initial.rebalance.delay.ms": "0"})
	client, err := sdk.Connect(t.Context(), w.brokers)
	must(t, err)
	t.Cleanup(func() { client.Close() })
	log := slog.New(slog.DiscardHandler)
	member, err := worker.Start(t.Context(), worker.Options{Client: client, Group: "connect", Name: "w:1", Log: log,
		Connectors: []*connect.Connector{troubledConnector}})
	must(t, err)
	t.Cleanup(member.Close)
	server, err := rest.Listen(t.Context(), rest.Options{Listen: "127.0.0.1:0", Log: log, Level: &slog.LevelVar{}})
	must(t, err)
	server.Serve(member)
	t.Cleanup(server.Close)
	w.url = server.URL()

	create := func(name, detail, text string) {
		c := broker.Command(t, "connect", "create", "-", "--url", w.url)
		c.Stdin = strings.NewReader(fmt.Sprintf(`{"name": %q, "connector.class": %q, "detail": %q, "text": %q}`,
			name, troubledConnector.Class, detail, text))
		if out, err := c.CombinedOutput(); err != nil && detail != "" {
			t.Fatalf("%s: %v: %s", name, err, out)
		}
	}
	for i, name := range lossNames {
		create(fmt.Sprint("loss-", i), name, "the cause")
	}
	create("stopped", tablestatus.SyncPrefix+"orders", "stopped: a huge row")
	create("failed", "", "")
	wait.NoError(t, patience, func() error {
		text := getText(t, w.url+"/metrics")
		w.metrics = strings.Split(text, "\n")
		if strings.Count(text, "\ntroupe_connect_task_loss{") < len(lossNames) {
			return fmt.Errorf("losses are missing in %s", text)
		}
		return errors.Join(lacks(text, `state="FAILED"`), lacks(text, `phase="stopped"`),
			lacks(text, `troupe_connect_retained_wal_bytes{connector="stopped"} 1610612736`))
	})
	return w
}

func getText(t *testing.T, url string) string {
	response, err := http.Get(url)
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(t, err)
	return string(body)
}

func TestEveryLossReachesCommandConsoleMetricAndAlert(t *testing.T) {
	t.Parallel()
	if declared := tablestatus.Loss.Details(); !slices.Equal(declared, lossNames) {
		t.Fatalf("the losses are %q", declared)
	}
	w := startTroubledWorker(t)
	listed := output(t, broker.Command(t, "connect", "list", "--url", w.url))
	contains(t, output(t, broker.Command(t, "connect", "status", "loss-0", "--url", w.url)), "unlisted details: 68,")

	console := broker.Command(t, "console", "--listen", "127.0.0.1:0", "-b", w.brokers, "--connect", w.url)
	out, err := console.StdoutPipe()
	must(t, err)
	must(t, console.Start())
	defer console.Wait()
	defer console.Process.Kill()
	ready, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	page := getText(t, regexp.MustCompile(`http://[\w.:]+`).FindString(ready)+"/connectors")

	var series, alerts strings.Builder
	for _, line := range w.metrics {
		if name, isLoss := strings.CutSuffix(line, " 1"); isLoss &&
			strings.HasPrefix(line, "troupe_connect_task_loss") {
			fmt.Fprintf(&series, "{series: '%s', values: 1x5}, ", name)
		}
	}
	for i, name := range lossNames {
		contains(t, listed, name+": the cause")
		contains(t, page, name+": the cause")
		fmt.Fprintf(&alerts, `{labels: '{connector="loss-%d",detail=%q}', value: 1}, `, i, name)
	}
	rules, err := filepath.Abs(deploy + "monitoring/alerts.yaml")
	must(t, err)
	file := filepath.Join(t.TempDir(), "test.yaml")
	replaceFile(t, file, fmt.Sprintf(`{rule_files: [%q], tests: [{interval: 1m, input_series: [%s], promql_expr_test: [{
		expr: 'sum by (connector, detail) (ALERTS{alertname="TroupeConnectorLoss",alertstate="firing"})',
		eval_time: 3m, exp_samples: [%s]}]}]}`, rules, &series, &alerts))
	output(t, exec.Command(tool(t, "promtool"), "test", "rules", file))
}
