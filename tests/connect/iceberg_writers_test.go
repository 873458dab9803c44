//go:build integration

package connect

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestADirectoryRefusesASecondWriter(t *testing.T) {
	t.Parallel()
	ice, dir, one, other := servers.StartIceberg(t, nil), t.TempDir(), startSmallBroker(t), startSmallBroker(t)
	produce := func(brokers, value string) {
		c := broker.Command(t, "produce", "t", "-b", brokers)
		c.Stdin = strings.NewReader(value)
		must(t, c.Run())
	}
	run := func(name, brokers string) *process {
		return startProcess(t, func() *exec.Cmd {
			c := broker.Command(t, "connect", "run", "-", "-b", brokers)
			c.Dir = dir
			c.Stdin = strings.NewReader("name=" + name +
				"\nconnector.class=IcebergSink\ntopics=t\niceberg.catalog.warehouse=lake\ncommit.interval.ms=100\n")
			return c
		})
	}
	rows := func() string {
		return queryAsCSV(ice, "SELECT n FROM iceberg_scan('"+dir+"/lake/t') ORDER BY n", dir)
	}
	produce(one, `{"n":1}`)
	produce(other, `{"n":3}`)
	first := run("sink", one)
	wait.Equal(t, javaPatience, "n\n1\n", rows)
	for _, second := range []*process{run("sink", one), run("sink", other), run("second", one)} {
		wait.Equal(t, patience, "", func() string { return lacks(second.output(), "has one writer") })
		if second.running.Wait() == nil {
			t.Error("a second writer ends without an error")
		}
	}
	w := startWorker(t, other, dir)
	put(t, w.rest, "sink",
		[]string{"connector.class=IcebergSink", "topics=t", "iceberg.catalog.warehouse=" + dir + "/lake"})
	wait.Equal(t, patience, "", func() string { return lacks(w.output(), "has one writer") })
	w.Kill()
	produce(one, `{"n":2}`)
	wait.Equal(t, patience, "n\n1\n2\n", rows)

	first.Kill() // it leaves no lock, so a cluster that is created again continues the table
	run("sink", other)
	wait.Equal(t, patience, "n\n1\n2\n3\n", rows)
}
