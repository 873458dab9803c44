//go:build integration

package packages

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// startPrometheus returns the address of a server that scrapes a node every five seconds.
func startPrometheus(t *testing.T, target string) string {
	ports, err := freeport.Find(1)
	must(t, err)
	dir := t.TempDir()
	config := fmt.Sprintf("scrape_configs: [{job_name: troupe, scrape_interval: 5s, static_configs: [{targets: [%q]}]}]",
		target)
	must(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600))
	c := exec.Command(tool(t, "prometheus"), "--config.file=prometheus.yml", "--storage.tsdb.path=data",
		"--web.listen-address="+ports[0])
	c.Dir = dir
	must(t, c.Start())
	t.Cleanup(func() {
		c.Process.Kill()
		c.Wait()
	})
	return ports[0]
}

// evaluate returns the one value of an expression.
func evaluate(prometheus, expression string) (float64, error) {
	r, err := http.Get("http://" + prometheus + "/api/v1/query?query=" + url.QueryEscape(expression))
	if err != nil {
		return 0, err
	}
	defer r.Body.Close()
	var reply struct {
		Data struct{ Result []struct{ Value [2]any } }
	}
	if err := json.NewDecoder(r.Body).Decode(&reply); err != nil || len(reply.Data.Result) != 1 {
		return 0, fmt.Errorf("%s has the status %d and the result %v", expression, r.StatusCode, reply.Data.Result)
	}
	return strconv.ParseFloat(fmt.Sprint(reply.Data.Result[0].Value[1]), 64)
}

func TestPrometheusCountsAJobOfThreeSeconds(t *testing.T) {
	t.Parallel()
	const records, recordBytes = 30, 100_000
	b := broker.New(t, t.TempDir())
	b.Start()
	b.CreateTopic(t, "ads.weekly", 1, nil)
	prometheus := startPrometheus(t, b.HTTP)
	wait.NoError(t, time.Minute, func() error {
		_, err := evaluate(prometheus, "up == 1")
		return err
	})
	job := b.NewClient(t, kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range records {
		r := &kgo.Record{Topic: "ads.weekly", Value: make([]byte, recordBytes)}
		must(t, job.ProduceSync(t.Context(), r).FirstErr())
		time.Sleep(3 * time.Second / records)
	}
	for _, series := range []string{`troupe_topic_bytes_total{direction="in",topic="ads.weekly"}`,
		`troupe_user_bytes_total{direction="in"}`} {
		wait.NoError(t, time.Minute, func() error {
			// At the time of a scrape, increase() does not extrapolate.
			at, err := evaluate(prometheus, "timestamp(up)")
			if err != nil {
				return err
			}
			got, err := evaluate(prometheus, fmt.Sprintf("increase(%s[1h] @ %.3f)", series, at))
			if err == nil && math.Abs(got/(records*recordBytes)-1) > 0.01 {
				err = fmt.Errorf("%s has grown by %.0f", series, got)
			}
			return err
		})
	}
}
