//go:build integration

package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

const class = `"connector.class":"Greeter"`

func TestAPI(t *testing.T) {
	t.Parallel()
	cluster := connecttest.Start(t, connectors()...)
	f := serve(t, cluster.Worker, Options{})
	f.expect(t, "GET /connectors", 200, "[]")
	for name, test := range map[string]func(*testing.T, *fixture){"requests": testRequests, "unknown connector": testUnknown,
		"wrong settings": testWrongSettings, "life": testLife, "names": testNames, "failure": testFailure, "plugins": testPlugins,
		"loggers": testLoggers, "origins": testOrigins, "users": testUsers, "guesses": testGuesses, "TLS": testTLS,
		"connections": testConnections, "details": testDetailsInMetrics} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, f)
		})
	}
}

func testRequests(t *testing.T, f *fixture) {
	f.expect(t, "GET /", 200, `{"version":"4.3.1","commit":"troupe-1.2.3","kafka_cluster_id":"`+must(f.worker.ClusterID(t.Context())))
	f.await(t, "GET /health/", `{"status":"healthy","message":"Worker has completed startup and is ready to handle requests."}`)
	f.expect(t, "HEAD /connectors", 200, "")
	f.expect(t, "GET /connectors//status", 404, `{"error_code":404,"message":"HTTP 404 Not Found"}`)
	f.expect(t, "GET /connectors/a/tasks/x/status", 404, "HTTP 404 Not Found")
	f.expect(t, "OPTIONS /connectors/a/config", 200, "GET, HEAD, PUT, PATCH, OPTIONS")
	if allowed := f.expect(t, "DELETE /connectors", 405, "HTTP 405 Method Not Allowed").Get("Allow"); allowed != "GET,HEAD,POST,OPTIONS" {
		t.Errorf("Allow is %q", allowed)
	}
	f.expect(t, "GET /connectors", 406, "HTTP 406 Not Acceptable", "Accept", "text/html")
	f.expect(t, "POST /connectors {}", 415, "HTTP 415 Unsupported Media Type", "Content-Type", "application/x-www-form-urlencoded")
	f.expect(t, "POST /connectors {}", 415, "HTTP 415", "Content-Type", "")
	f.expect(t, "POST /connectors \ufeff{}", 400, "contains no connector type", "Content-Type", "Application/JSON; charset=utf-8")
	f.expect(t, "POST /connectors "+strings.Repeat(" ", bodyBytesMax+1), 413, "larger than")
	f.expect(t, "PATCH /connectors/x/offsets "+strings.Repeat(" ", offsetsBytesMax+1), 413, "larger than 16")
	for body, message := range map[string]string{"": "must be a JSON object", "null": "must be a JSON object", "{\n\"a\":1,\n}": "line 3",
		"{} {}": "not JSON", `{"name":1}`: `\"name\" has the wrong type`, `{"nme":"a"}`: `unknown field \"nme\"`, "{\"name\":\"\xe9\"}": "UTF-8",
		`{"config":` + strings.Repeat("[", 100_000): "not JSON"} {
		f.expect(t, "POST /connectors "+body, 400, message)
	}
}

func testUnknown(t *testing.T, f *fixture) {
	for _, line := range []string{"GET C", "DELETE C", "DELETE C?purge=true", "GET C/config", "PATCH C/config {}", "GET C/tasks",
		"GET C/offsets",
		"DELETE C/offsets", `PATCH C/offsets {"offsets":[{"partition":{}}]}`, "POST C/restart", "POST C/tasks/0/restart"} {
		f.expect(t, strings.Replace(line, " C", " /connectors/no", 1), 404, `"Connector no not found"`)
	}
	f.expect(t, "GET /connectors/no/status", 404, "No status found for connector no")
	f.expect(t, "GET /connectors/no/tasks/0/status", 404, "No status found for task no-0")
	f.expect(t, "PUT /connectors/no/pause", 404, "Unknown connector no")
	f.expect(t, "POST /connectors/no/restart?includeTasks=true", 404, "Unknown connector: no")
	f.expect(t, "GET /connectors/no/topics", 200, `{"no":{"topics":[]}}`)
	f.expect(t, "PUT /connectors/no/topics/reset", 202, "")
}

func testWrongSettings(t *testing.T, f *fixture) {
	const put = "PUT /connectors/wrong/config "
	f.expect(t, put+`{"key":"sesame"}`, 400, "Connector config {name=wrong} contains no connector type")
	f.expect(t, put+`{"connector.class":"nope"}`, 400, "name matches nope, available connectors are: test.GreeterConnector")
	f.expect(t, put+`{"name":"b"}`, 400, "Connector name configuration (b) doesn't match connector name in the URL (wrong)")
	f.expect(t, put+`{"config":{}}`, 400, "the settings themselves")
	f.expect(t, put+`{`+class+`,"key":null,"transforms":["a"],"tasks.max":0}`, 400, `contains the following 3 error(s):\nkey: Null value`)
	f.expect(t, `POST /connectors {"config":{`+class+`}}`, 400, `"problems":[{"setting":"name"`)
	f.expect(t, `POST /connectors {"name":"wrong","initial_state":"x","config":{`+class+`}}`, 400, "RUNNING, PAUSED or STOPPED")
	f.expect(t, "GET /connectors/wrong", 404, "")
}

func testLife(t *testing.T, f *fixture) {
	const c = " /connectors/life"
	creation := `POST /connectors/?forward=false {"name":" life ","initial_state":"stopped","config":{` + class +
		`,"tasks.max":1,"fail":false,"key":"sesame"}}`
	f.expect(t, creation, 201, `{"name":"life","config":{`+class+`,"fail":"false","key":"[hidden]","name":"life","tasks.max":"1"},"tasks":[],`)
	f.expect(t, creation, 409, "Connector life already exists")
	f.await(t, "GET"+c+"/status", `{"name":"life","connector":{"state":"STOPPED","worker_id":"worker","version":"1.2.3"},"tasks":[],`)
	f.expect(t, "GET"+c+"/offsets", 200, `{"offsets":[]}`)
	f.expect(t, "POST"+c+"/tasks/0/restart", 404, "Task life-0 not found")
	f.expect(t, "PUT"+c+"/resume", 202, "")
	f.await(t, "GET"+c+"/tasks/0/status", `{"id":0,"state":"RUNNING","worker_id":"worker","version":"1.2.3","records":1}`)
	f.await(t, "GET"+c+"/topics", `{"life":{"topics":["greetings"]}}`)
	f.expect(t, "GET /metrics", 200, `troupe_connect_records_total{connector="life",task="0"} 1`, "Accept", "text/plain")
	f.expect(t, "GET"+c+"/tasks/1/status", 404, "No status found for task life-1")
	f.expect(t, "GET"+c+"/tasks", 200, `[{"id":{"connector":"life","task":0},"config":{"connector.class":"Greeter"`)
	f.expect(t, "GET /connectors?expand=x", 200, `"life":{}`)
	f.expect(t, "GET /connectors?expand=info", 200, `"life":{"info":{"name":"life"`)
	f.expect(t, "DELETE"+c+"/offsets", 400, "Connectors must be in the STOPPED state")
	f.expect(t, "POST"+c+"/restart?includeTasks=False", 204, "")
	f.expect(t, "POST"+c+"/restart?includeTasks=True", 202, `"tasks":[{"id":0,"state":"RESTARTING"`)
	f.expect(t, "PATCH"+c+`/config {"fail":null,"tasks.max":2}`, 200, `"config":{`+class+`,"key":"[hidden]","name":"life","tasks.max":"2"}`)
	f.expect(t, "PUT"+c+"/config {"+class+"}", 200, `"tasks":[{"connector":"life","task":0}],"type":"source"}`)
	f.expect(t, "PUT"+c+"/pause", 202, "")
	f.await(t, "GET"+c+"/status", `"tasks":[{"id":0,"state":"PAUSED"`)
	f.expect(t, "PUT"+c+"/stop", 204, "")
	f.expect(t, "GET"+c+"/offsets", 200, `{"offsets":[{"partition":{"file":"a"},"offset":{"line":1}}]}`)
	f.expect(t, "PATCH"+c+`/offsets {"offsets":[]}`, 400, "Partitions / offsets need to be provided")
	f.expect(t, "PATCH"+c+`/offsets {"offsets":[{"partition":{"file":"a"},"offset":{"line":9007199254740993}}]}`, 200, "altered successfully")
	f.expect(t, "DELETE"+c+"?purge=yes", 400, "true or false")
	f.expect(t, "DELETE"+c+"/", 204, "")
	f.expect(t, creation, 201, "")
	f.expect(t, "GET"+c+"/offsets", 200, `{"line":9007199254740993}`)
	f.expect(t, "DELETE"+c+"?purge=True", 204, "")
	f.expect(t, creation, 201, "")
	f.expect(t, "GET"+c+"/offsets", 200, `{"offsets":[]}`)
}

func testDetailsInMetrics(t *testing.T, f *fixture) {
	f.expect(t, "PUT /connectors/lossy/config {"+class+"}", 201, "")
	f.await(t, "GET /metrics", `troupe_connect_task_detail{connector="lossy",task="0",detail="lost"} 1`)
}

func testNames(t *testing.T, f *fixture) {
	const name, path = "a/b %2F+é?#", "/connectors/a%2Fb%20%252F+%C3%A9%3F%23"
	if location := f.expect(t, "PUT "+path+"/config {"+class+"}", 201, name).Get("Location"); location != f.URL()+path {
		t.Errorf("Location is %s", location)
	}
	c := f.client(t, client.Options{})
	if status, err := c.Status(t.Context(), name); err != nil || status.Name != name {
		t.Errorf("got %+v, %v", status, err)
	}
	for _, name := range []string{"", ".", "..", "/"} {
		if _, err := c.Info(t.Context(), name); !client.HasStatus(err, 404) {
			t.Errorf("%q: got %v", name, err)
		}
	}
}

func testFailure(t *testing.T, f *fixture) {
	const c = " /connectors/failing"
	f.expect(t, "PUT"+c+"/config {"+class+`,"fail":true}`, 201, "")
	f.await(t, "GET"+c+"/tasks/0/status", `"state":"FAILED","trace":"`)
	f.await(t, "POST"+c+"/restart?includeTasks=true&onlyFailed=true", `"state":"RUNNING","worker_id":"worker","version":"1.2.3"},`+
		`"tasks":[{"id":0,"state":"RESTARTING","worker_id"`)
	f.expect(t, "PATCH"+c+`/config {"fail":false}`, 200, "")
	f.await(t, "GET"+c+"/tasks/0/status", `"state":"RUNNING","worker_id"`)
	f.expect(t, "POST"+c+"/restart?includeTasks=true&onlyFailed=true", 202, `"tasks":[{"id":0,"state":"RUNNING"`)
}

func testPlugins(t *testing.T, f *fixture) {
	f.expect(t, "GET /connector-plugins", 200, `{"class":"test.DrainConnector","type":"sink","version":"1.2.3"}]`)
	f.expect(t, "GET /connector-plugins", 200, `{"class":"org.example.OldConnector","type":"source"`)
	f.expect(t, "GET /connector-plugins/?connectorsOnly=False", 200, `"type":"converter"`)
	f.expect(t, "GET /connector-plugins/Greeter/config", 200, `{"name":"key","type":"PASSWORD","required":false,"default_value":null,`)
	f.expect(t, "GET /connector-plugins/nope/config", 404, "Unknown plugin nope.")
	f.expect(t, "GET /connector-plugins/Greeter/config?version=9", 400, "available versions: [1.2.3]")
	f.expect(t, "PUT /connector-plugins/Drain/config/validate {"+class+"}", 400, "type Greeter does not match request type Drain")
	const validate = "PUT /connector-plugins/org.example.OldConnector/config/validate {" + class
	f.expect(t, validate+`,"name":"v"}`, 200, `{"name":"Greeter","error_count":0,"groups":["Common",`)
	f.expect(t, validate+"}", 200, `"errors":["Missing required configuration \"name\" which has no default value."]`)
	f.expect(t, validate+`,"key":"sesame"}`, 200, `{"name":"key","value":"[hidden]","recommended_values":[],"errors":[],"visible":true}`)
	f.expect(t, validate+`,"kye":"sesame"}`, 200, `{"name":"kye","value":null,"recommended_values":[],"errors":["`)

	settings := connecttest.Settings("connector.class=Greeter", "fail=x", "kye=1", "transforms=t")
	v := must(f.client(t, client.Options{}).Validate(t.Context(), settings))
	var wrong []string
	for _, p := range v.Problems() {
		wrong = append(wrong, p.Setting)
	}
	if slices.Sort(wrong); v.ErrorCount != 4 || !slices.Equal(wrong, []string{"fail", "kye", "name", "transforms.t.type"}) {
		t.Errorf("got %d errors: %v", v.ErrorCount, v.Problems())
	}
}

func testLoggers(t *testing.T, f *fixture) {
	level := &slog.LevelVar{}
	f = serve(t, f.worker, Options{Level: level})
	f.expect(t, "GET /admin/loggers", 200, `{"root":{"level":"INFO","last_modified":null}}`)
	f.expect(t, "GET /admin/loggers/a.b", 404, "Logger a.b not found.")
	f.expect(t, `PUT /admin/loggers/a.b {"level":"x"}`, 404, "invalid log level 'x'.")
	f.expect(t, `PUT /admin/loggers/a.b {}`, 400, "Desired 'level' parameter")
	f.expect(t, `PUT /admin/loggers/a.b {"level":"debug"}`, 200, `["a.b"]`)
	f.expect(t, "GET /admin/loggers/a.b", 200, `{"level":"DEBUG","last_modified":1`)
	if level.Level() != slog.LevelDebug {
		t.Errorf("the level is %v", level)
	}
	f.expect(t, `PUT /admin/loggers/root?scope=cluster {"level":"OFF"}`, 204, "")
	if level.Level() <= slog.LevelError || !strings.Contains(f.logged(), "name=root status=204") {
		t.Errorf("the level is %v, and the log has %s", level, f.logged())
	}
}

// TestClient changes connectors at one worker, and reads them at another at once.
func TestClient(t *testing.T) {
	t.Parallel()
	cluster := connecttest.Start(t, connectors()...)
	cluster.Broker.CreateTopic("in", 1)
	closed := serve(t, cluster.Worker, Options{})
	closed.Close()
	ctx := t.Context()
	a := serve(t, cluster.Worker, Options{}).client(t, client.Options{URLs: []string{closed.Addr()}})
	b := serve(t, cluster.AddWorker("second"), Options{}).client(t, client.Options{})
	must(a.Create(ctx, client.Creation{Name: "s", Config: connecttest.Settings("connector.class=Drain", "topics=in")}))
	if all := must(b.List(ctx)); len(all) != 1 || all[0].Info.Config["topics"] != "in" || all[0].Status.Type != "sink" {
		t.Errorf("got %+v", all)
	}
	_, err := b.Patch(ctx, "s", map[string]*string{"topics": nil})
	if e, _ := errors.AsType[*client.Error](err); e == nil || len(e.Problems) != 1 || e.Problems[0].Setting != "topics" {
		t.Errorf("got %v", err)
	}
	offsets := []client.Offset{{Partition: map[string]any{"kafka_topic": "in", "kafka_partition": json.Number("0")},
		Offset: map[string]any{"kafka_offset": json.Number("0")}}}
	if err := errors.Join(a.Pause(ctx, "s"), b.Resume(ctx, "s"), a.Restart(ctx, "s", false), b.RestartTask(ctx, "s", 0),
		a.ResetTopics(ctx, "s"), a.Stop(ctx, "s"), b.AlterOffsets(ctx, "s", offsets)); err != nil {
		t.Fatal(err)
	}
	if got := must(a.Offsets(ctx, "s")); fmt.Sprint(got) != fmt.Sprint(offsets) {
		t.Errorf("got %v", got)
	}
	if err := a.ResetOffsets(ctx, "s"); err != nil || len(must(b.Offsets(ctx, "s"))) != 0 {
		t.Errorf("the offsets remain: %v", err)
	}
	if err := b.Purge(ctx, "s"); err != nil || len(must(a.Names(ctx))) != 0 {
		t.Errorf("the connector remains: %v", err)
	}
	if plugins := must(a.Plugins(ctx, true)); len(plugins) != 2 {
		t.Errorf("got %+v", plugins)
	}
}

// TestSlowChanges fills all places for changes with requests whose client leaves.
func TestSlowChanges(t *testing.T) {
	t.Parallel()
	slow, begun, finish := connectors()[0], make(chan struct{}, changesMax), make(chan struct{})
	slow.Check = func(ctx context.Context, _ *connect.Task) error {
		begun <- struct{}{}
		<-finish
		return ctx.Err()
	}
	f := serve(t, connecttest.Start(t, slow).Worker, Options{})
	c := f.client(t, client.Options{})
	ctx, leave := context.WithCancel(t.Context())
	go c.Create(ctx, client.Creation{Name: "slow", Config: connecttest.Settings("connector.class=Greeter")})
	for range changesMax - 1 {
		go c.Validate(ctx, connecttest.Settings("connector.class=Greeter", "name=other"))
	}
	for range changesMax {
		<-begun
	}
	leave()
	f.expect(t, "GET /connectors", 200, "[]")
	if len(f.changes) != changesMax {
		t.Errorf("%d changes are in progress", len(f.changes))
	}
	close(finish)
	f.await(t, "GET /connectors", `["slow"]`)
}

func TestPythonClient(t *testing.T) {
	t.Parallel()
	python := servers.Python(t)
	f := serve(t, connecttest.Start(t, connectors()...).Worker, Options{UsersFile: write(t, "users", "ada: sesame")})
	script := exec.CommandContext(t.Context(), python, "testdata/client.py", f.URL(), "ada:sesame")
	script.Env = append(os.Environ(), "no_proxy=127.0.0.1")
	if output, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
}
