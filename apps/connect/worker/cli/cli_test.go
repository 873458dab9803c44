package cli

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

func status(kind string, tasks ...worker.TaskStatus) worker.Status {
	return worker.Status{Name: kind, Type: kind, Tasks: tasks, Lag: new(int64)}
}

// No status ends a run by its lag, which can be stale: that takes a new measurement.
func TestEndOfARun(t *testing.T) {
	running, finished := worker.TaskStatus{State: worker.Running}, worker.TaskStatus{State: worker.Running, IsFinished: true}
	failed, starting := worker.TaskStatus{State: worker.Failed}, worker.TaskStatus{State: worker.Unassigned}
	for name, c := range map[string]struct {
		statuses     []worker.Status
		busy, isIdle verdict
	}{
		"finished source":  {[]worker.Status{status("source", finished), status("sink", running)}, endIfCaughtUp, endIfCaughtUp},
		"one of two tasks": {[]worker.Status{status("source", finished, running)}, goOn, endIfCaughtUp},
		"sink alone":       {[]worker.Status{status("sink", running)}, goOn, endIfCaughtUp},
		"starting sink":    {[]worker.Status{status("source", finished), status("sink", starting)}, goOn, goOn},
		"failed sink":      {[]worker.Status{status("source", finished), status("sink", running, failed)}, goOn, endNow},
		"failed source":    {[]worker.Status{status("source", failed), status("sink", running)}, goOn, endIfCaughtUp},
	} {
		e, now := ending{untilIdle: time.Second}, time.Now()
		if busy, isIdle := e.judge(now, c.statuses), e.judge(now.Add(time.Second), c.statuses); busy != c.busy || isIdle != c.isIdle {
			t.Errorf("%s: verdicts %d and %d, want %d and %d", name, busy, isIdle, c.busy, c.isIdle)
		}
	}
	e, now := ending{untilIdle: time.Second}, time.Now()
	for records := range int64(3) {
		copying := status("source", worker.TaskStatus{State: worker.Running, Records: records})
		if e.judge(now.Add(time.Duration(records)*time.Hour), []worker.Status{copying}) != goOn {
			t.Error("a run that copies records is idle")
		}
	}
}

func TestProgressEscapesDetails(t *testing.T) {
	var out strings.Builder
	task := worker.TaskStatus{State: worker.Running, Records: 1200, Details: map[string]string{"file": "\x1b[2J"}}
	NewProgress(&out).update(time.Now().Add(time.Hour), []worker.Status{status("source", task),
		status("sink", worker.TaskStatus{State: worker.Failed, Failures: 2})})
	if want := `source: 1,200 records, file: \x1b[2J | sink: 0 records, trying again after 2 failures` + "\n"; out.String() != want {
		t.Errorf("the progress is %q, want %q", &out, want)
	}
}

func TestJavaWorkerFile(t *testing.T) {
	var f workerFile
	err := f.load("-", strings.NewReader(`bootstrap.servers=kafka:9092
group.id=connect
listeners=HTTP://:8084
security.protocol=SSL
producer.security.protocol=SSL
value.converter=org.apache.kafka.connect.json.JsonConverter
value.converter.schemas.enable=false
offset.storage.topic=connect-offsets
offset.flush.interval.ms=10000
config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
session.timeout.ms=10000`))
	if err != nil || f.group != "connect" || f.listen != ":8084" || f.sessionTimeout != 10*time.Second || len(f.notes) != 2 ||
		!maps.Equal(f.client, map[string]string{"bootstrap.servers": "kafka:9092", "security.protocol": "SSL"}) ||
		!slices.Contains(f.defaults, "value.converter.schemas.enable=false") {
		t.Errorf("%+v, %v", f, err)
	}
	if f.checkTopics("connect") == nil || f.checkTopics("other") != nil {
		t.Error("only the group whose topic is Java's must be refused")
	}
	for _, line := range []string{"rest.extension.classes=s3cret", "consumer.sasl.jaas.config=s3cret", "listeners=http://a:1,http://b:2",
		"consumer.auto.offset.reset=latest", "producer.interceptor.classes=X", "ssl.key.password=${file:a:b}\nconfig.providers=file",
		"listeners.https.ssl.keystore.password=s3cret", "connector.client.config.override.policy=None", "grup.id=a"} {
		name, _, _ := strings.Cut(line, "=")
		err := new(workerFile).load("-", strings.NewReader(line))
		if err == nil || !strings.Contains(err.Error(), name+": ") || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s gives %v", line, err)
		}
	}
}

func TestARunShowsItsStoppedTable(t *testing.T) {
	with := func(kind, detail string) worker.Status {
		return status(kind, worker.TaskStatus{State: worker.Running, Details: map[string]string{"sync s.t": detail}})
	}
	var out strings.Builder
	statuses := []worker.Status{with("sink", "stopped: no right"), with("source", "following")}
	if err := printSummary(&out, statuses, false); err != nil || !strings.Contains(out.String(), "s.t    stopped") {
		t.Errorf("the summary is %s (%v)", &out, err)
	}
	const want = "s.t is stopped: no right"
	err := Failures(statuses)
	if err == nil || err.Error() != want || !strings.HasSuffix(progressOf(statuses[0]), want) {
		t.Errorf("the run shows %q, and ends with %v", progressOf(statuses[0]), err)
	}
	e := ending{untilIdle: time.Second, active: time.Now().Add(-time.Hour)}
	if e.judge(time.Now(), []worker.Status{with("source", "waiting")}) != goOn {
		t.Error("a run is idle while a table waits for its reading")
	}
}
