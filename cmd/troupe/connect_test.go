package main

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

func TestConnectDeleteShowsWhatStays(t *testing.T) {
	var removals atomic.Int32
	cluster := connecttest.Start(t, &connect.Connector{
		Class: "Slot",
		OpenSource: func(context.Context, *connect.SourceTask) (connect.Source, error) {
			return nil, errors.New("down\x1b[2J")
		},
		Inspect: func(context.Context, *connect.Task) (map[string]string, error) {
			return map[string]string{"slot": "orders\x1b[2J", "while stopped": "keep the keys"}, nil
		},
		Remove: func(context.Context, *connect.Task) error {
			removals.Add(1)
			return nil
		},
	})
	server, err := rest.Listen(t.Context(), rest.Options{Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	server.Serve(cluster.Worker)
	expect := func(want string, args ...string) {
		t.Helper()
		code, out, problems := command(append([]string{"connect", "--url", server.URL()}, args...)...)
		if all := out + problems; code != exitOK || !strings.Contains(all, want) || strings.Contains(all, "\x1b") {
			t.Errorf("%v: exit code %d, want %q in %q", args, code, want, all)
		}
	}
	cluster.Put("my orders", "connector.class=Slot")
	cluster.AwaitError("my orders", "down")
	cluster.Await("the facts", func() bool {
		status := cluster.Status("my orders")
		return len(status.Facts) > 0 && status.Tasks[0].Failures > 0
	})
	expect("FAILED  0/1", "list")
	expect(`ago: down\x1b[2J`, "status", "my orders")
	expect("my orders: keep the keys", "stop", "my orders")
	cluster.Await("the facts after the stop", func() bool {
		status := cluster.Status("my orders")
		return status.State == "STOPPED" && len(status.Facts) > 0
	})
	expect("slot: orders\\x1b[2J\n  while stopped: keep the keys\nTo remove that too", "delete", "my orders")
	if removals.Load() != 0 {
		t.Error("delete has removed the slot")
	}
	cluster.Put("my orders", "connector.class=Slot")
	expect("my orders: deleted with its offsets", "delete", "my orders", "--purge")
	if removals.Load() != 1 {
		t.Error("delete --purge has left the slot")
	}
}

func TestConnectListShowsTroubleOfARunningTask(t *testing.T) {
	for want, task := range map[string]client.TaskStatus{
		"since noon":    {Details: map[string]string{"blocked": "since noon"}},
		"lost: some":    {Details: map[string]string{"lost": "some"}},
		"stopped: why":  {Details: map[string]string{"sync a": "following", "sync b": "stopped: why"}},
		" ago: timeout": {LastError: "timeout", LastErrorTime: time.Now()},
		"-":             {LastError: "timeout", LastErrorTime: time.Now().Add(-time.Hour)},
	} {
		task.State = "RUNNING"
		if row := connectorRow(client.Status{Tasks: []client.TaskStatus{task}}); !strings.HasSuffix(row[len(row)-1].(string), want) {
			t.Errorf("the row is %v, want %q at its end", row, want)
		}
	}
}
