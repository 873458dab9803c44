package health

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestFindFitsTheCommand(t *testing.T) {
	process := func(line string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte(strings.ReplaceAll(line+" ", " ", "\x00"))}
	}
	for line, want := range map[string]Check{
		"server --config f":                        {Path: "/readyz", IsNode: true},
		"server --http :1":                         {Address: ":1", Path: "/readyz", IsNode: true},
		"connect worker":                           {Address: "localhost:8083", Path: "/health"},
		"connect worker --listen=:2 --rest-cert c": {Address: ":2", Path: "/health", HasTLS: true},
		"console --listen :3 --https-cert=c":       {Address: ":3", Path: "/healthz", HasTLS: true},
		"connect run server":                       {},
	} {
		proc := fstest.MapFS{"1/cmdline": process("/sbin/docker-init -- /usr/bin/troupe " + line), "2/cmdline": {},
			"7/cmdline": process("/usr/bin/troupe " + line), "12/cmdline": process("troupe ready --container")}
		if want.Path != "" {
			proc["10/cmdline"] = process("troupe console --listen :9") // from docker exec
		}
		if got, found := Find(proc); got != want || found != (want.Path != "") {
			t.Errorf("troupe %s: got %+v, %v, want %+v", line, got, found, want)
		}
	}
}

func TestFindKnowsAProgramThatIsStarting(t *testing.T) {
	for uptime, want := range map[string]bool{"1299.50 7.1\n": true, "1300.50 7.1\n": false, "": false} {
		proc := fstest.MapFS{"uptime": {Data: []byte(uptime)}, "1/cmdline": {Data: []byte("troupe\x00server\x00")},
			"1/stat": {Data: []byte("1 (a) b) S" + strings.Repeat(" 0", 18) + " 100000 5 6\n")}}
		if got, _ := Find(proc); got.IsStarting != want {
			t.Errorf("at the uptime %q IsStarting is %v", uptime, got.IsStarting)
		}
	}
}
