package connectors

import (
	"maps"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/console/mask"
	"github.com/troupe-broker/troupe/apps/console/web"
)

func TestPasswordsGoOnlyOverTLSOrToLoopback(t *testing.T) {
	for urls, want := range map[string]bool{"localhost:8083": true, "http://[::1]:8083, https://worker.test": true, "worker.test": false,
		"http://127.0.0.1:8083,http://192.0.2.1:8083": false, "http://localhost.test": false} {
		w, err := NewWorkers(urls, "") // it connects to nobody
		if err != nil || w.As("ann", "secret").HasLogin != want {
			t.Errorf("%s: want %t, %v", urls, want, err)
		}
	}
	if _, err := NewWorkers("https://ann:secret@worker.test", ""); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("a URL with a login gives %v", err)
	}
}

func TestSecretsOfJavasWorkerAreHidden(t *testing.T) {
	var c client.Connector
	c.Info.Config = map[string]string{"pin": "1234", "database.password": "abcd", "api.key": "k", "user": "ann",
		"url": "jdbc:postgresql://db/shop?password=efgh", "sasl.password": "${file:secrets:sasl}"}
	c.Status.Tasks = []client.TaskStatus{{Trace: "Exception: 1234 is wrong\n\tat A.b(A.java:1)\nCaused by: " + c.Info.Config["url"]}}
	hideSecrets(&c, []client.Definition{{Name: "pin", Type: "PASSWORD"}})
	want := map[string]string{"pin": "[hidden]", "database.password": "[hidden]", "api.key": "[hidden]", "user": "ann",
		"url": "jdbc:postgresql://db/shop?password=[hidden]", "sasl.password": "${file:secrets:sasl}"}
	trace := c.Status.Tasks[0].Trace
	if !maps.Equal(c.Info.Config, want) || trace != "Exception: [hidden] is wrong\nCaused by: "+want["url"] {
		t.Error(c.Info.Config, trace)
	}
}

func TestAnEditKeepsTheSecretsOfJavasWorker(t *testing.T) {
	s := stored{settings: map[string]string{classKey: "A", "password": "abcd", "url": "postgres://ann:efgh@db/shop"}}
	s.shown = client.Hide(s.settings, nil)
	if got, err := s.restoreSecrets(s.shown); err != nil || !maps.Equal(got, s.settings) {
		t.Error(got, err)
	}
	for name, value := range map[string]string{classKey: "B", "topics": "[hidden]", "url": "postgres://ann:[hidden]@other/shop"} {
		typed := maps.Clone(s.shown)
		typed[name] = value
		if got, err := s.restoreSecrets(typed); err == nil {
			t.Errorf("with another %s the settings are %v", name, got)
		}
	}
}

func TestErrorsOfTasksAreHiddenFromUsersWithMasks(t *testing.T) {
	s := client.Status{Tasks: []client.TaskStatus{{Trace: "private"}, {LastError: "private"}, {}}}
	maskErrors(&web.User{Masks: mask.Rules{{}}}, &s)
	if all := problems(s); len(all) != 2 || strings.Contains(all[0].message+all[1].message, "private") {
		t.Error(all)
	}
}

func TestUsersWithMasksSeeALossWithoutItsCause(t *testing.T) {
	s := client.Status{Tasks: []client.TaskStatus{{Details: map[string]string{"lost": "private",
		"skipped": "private"}}}}
	maskErrors(&web.User{Masks: mask.Rules{{}}}, &s)
	all := problems(s)
	if len(all) != 1 || !all[0].isLoss || strings.Contains(all[0].message, "private") || len(s.Tasks[0].Details) != 1 {
		t.Error(all, s.Tasks[0].Details)
	}
}
