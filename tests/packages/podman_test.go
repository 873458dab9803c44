//go:build integration

package packages

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

// podman is a desk with a container engine, and the images troupe and troupe-kafka. Its scripts
// have docker-compose, and $TOOLS with what .ci/container-tools has installed.
type podman struct{ desk }

func newPodman(t *testing.T) podman {
	needSandbox(t)
	cache, err := os.UserCacheDir()
	must(t, err)
	tools := filepath.Join(cache, "troupe-suites", "containers")
	_, err = os.Stat(tools + "/installed")
	broker.Need(t, err != nil, "Podman is missing: run .ci/container-tools")
	p := podman{newDesk(t, executable(t))}
	writeStages(t, p.dir, executable(t))
	// The binary of the tests may not be static.
	p.run(t, `cd stage/image; { ldd usr/bin/troupe || true; } | { grep -o '/[^ ]*' || true; } | xargs -r cp --parents -t .`)

	testdata, err := filepath.Abs("testdata")
	must(t, err)
	programs := map[string]string{"docker-compose": tool(t, "docker-compose"),
		"round-trip": testdata + "/testcontainers/round-trip",
		"node":       tool(t, "node"), "java": tool(t, "java")}
	for name, program := range programs {
		must(t, os.Symlink(program, p.dir+"/bin/"+name))
	}
	p.env = []string{"DOCKER_HOST=unix:///run/docker.sock", "TOOLS=" + tools, "TESTDATA=" + testdata,
		// Without its host, Testcontainers may dial a gateway. Its reaper would come from a registry.
		"TC_HOST=127.0.0.1", "TESTCONTAINERS_HOST_OVERRIDE=127.0.0.1", "TESTCONTAINERS_CONNECTION_MODE=docker_host",
		"TESTCONTAINERS_RYUK_DISABLED=true", "TESTCONTAINERS_CHECKS_DISABLE=true"}
	p.run(t, `set -- "$TOOLS/debian.tar"; source "$TESTDATA/podman.sh"`)
	return p
}

// writeStages writes the Containerfile without its first stage, which needs Go's image from a
// registry, and into the folder stage what that would have made.
func writeStages(t *testing.T, dir, binary string) {
	file := read(t, deploy+"Containerfile")
	contains(t, file, "deploy/image-root /troupe /image && chown 65532:65532 /image/var/lib/troupe && ",
		"deploy/image-root --kafka /troupe /kafka-image\n", " ca-certificates curl netcat-openbsd ")
	output(t, exec.Command(deploy+"image-root", binary, dir+"/stage/image"))
	must(t, os.Chown(dir+"/stage/image/var/lib/troupe", 65532, 65532))
	output(t, exec.Command(deploy+"image-root", "--kafka", binary, dir+"/stage/kafka-image"))
	var stages strings.Builder
	for line := range strings.Lines(file[strings.Index(file, "FROM docker.io/library/debian"):]) {
		if !strings.HasPrefix(line, "RUN apt-get") {
			stages.WriteString(strings.Replace(line, " --from=build", "", 1))
		}
	}
	must(t, os.WriteFile(dir+"/Containerfile", []byte(stages.String()), 0o644))
}

// each runs a subtest that ends without containers and volumes. A failed one shows their logs.
func (p podman) each(t *testing.T, name string, test func(t *testing.T)) {
	t.Run(name, func(t *testing.T) {
		defer func() {
			if t.Failed() {
				t.Log(p.run(t, `for id in $(podman ps --all --quiet); do podman logs --tail 20 "$id" 2>&1; done`))
			}
			p.run(t, "podman rm --all --force --time 0; podman volume prune --force")
		}()
		test(t)
	})
}

// awaitHealthy waits for the engine's verdict on containers.
func (p podman) awaitHealthy(t *testing.T, names string) {
	t.Helper()
	p.await(t, fmt.Sprintf(`[[ $(podman inspect --format '{{.State.Health.Status}}' %s | sort -u) = healthy ]]`, names))
}
