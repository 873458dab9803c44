package packages

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"
)

// onHost returns a client that runs beside the containers, and connects to a published port.
func (e *engine) onHost(bootstrap string) func(...string) *exec.Cmd {
	return func(args ...string) *exec.Cmd {
		return e.host.command(append(append([]string{executable(e.t)}, args...), "-b", bootstrap)...)
	}
}

func TestImageRunsANodeWithoutSettings(t *testing.T) {
	t.Parallel()
	e := newEngine(t)
	c := e.run(nil, "troupe")
	e.host.forward("127.0.0.1:9092", func() string { return c.ip() + ":9092" })
	e.checkCluster((*container).health, e.onHost("127.0.0.1:9092"))
	if e.host.get(c.ip()+":9644", "localhost:9644", consolePage) == nil {
		t.Error("the image serves its console to other machines")
	}
}

type composeService struct {
	Environment map[string]string
	Volumes     []struct{ Target string }
	Ports       []struct {
		HostIP    string `json:"host_ip"`
		Published string
		Target    int
	}
}

// TestCompose runs the services as Docker Compose has parsed them.
func TestCompose(t *testing.T) {
	t.Parallel()
	e := newEngine(t)
	config := func(env ...string) *exec.Cmd {
		c := exec.Command(tool(t, "docker-compose"), "--env-file", "/dev/null", "--file", deploy+"compose.yaml", "config", "--format", "json")
		c.Env = append(env, "HOME="+t.TempDir())
		return c
	}
	refusal, _ := config().CombinedOutput()
	contains(t, string(refusal), "into deploy/.env")
	var project struct{ Services map[string]composeService }
	must(t, json.Unmarshal([]byte(output(t, config("TROUPE_CLUSTER_SECRET=the secret of the test"))), &project))
	for name, s := range project.Services {
		var env []string
		for variable, value := range s.Environment {
			env = append(env, variable+"="+value)
		}
		c := e.run(env, name)
		for _, p := range s.Ports {
			if p.HostIP != "127.0.0.1" {
				t.Fatalf("%s publishes port %s at %q", name, p.Published, p.HostIP)
			}
			e.host.forward(p.HostIP+":"+p.Published, func() string { return fmt.Sprint(c.ip(), ":", p.Target) })
		}
		if len(s.Volumes) != 1 || s.Volumes[0].Target != e.list("VOLUME")[0] {
			t.Errorf("%s has the volumes %v, want that of the image", name, s.Volumes)
		}
	}
	inContainer := func(args ...string) *exec.Cmd { return e.containers[1].troupe(append(args, "-b", "troupe-1:19092")...) }
	e.checkCluster((*container).health, e.onHost("127.0.0.1:9092"), inContainer)
	for _, port := range []string{"9644", "9645", "9646"} {
		must(t, e.host.get("127.0.0.1:"+port, "localhost:"+port, consolePage))
	}
	if nodes := output(t, e.onHost("127.0.0.1:9094")("node", "list")); strings.Count(nodes, "127.0.0.1:909") != 3 {
		t.Errorf("the host does not get the three published ports:\n%s", nodes)
	}
}
