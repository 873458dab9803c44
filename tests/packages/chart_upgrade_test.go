//go:build integration

package packages

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// lastRelease is a commit, and also the tag of the image with that release's binary.
const lastRelease = "d5dbb710"

// releasedChart returns the folder with a release's chart.
func releasedChart(t *testing.T, commit string) string {
	dir := t.TempDir()
	output(t, exec.Command("bash", "-euo", "pipefail", "-c", `git -C ../.. archive "$0" | tar -xC "$1"`,
		commit+":deploy/helm/troupe", dir))
	return dir
}

// installRelease runs three nodes with the chart and the binary of the last release.
func installRelease(t *testing.T, values string) *secured {
	s := newSecured(startForChart(t))
	built := strings.TrimSpace(output(t, exec.Command("../releases/build", lastRelease)))
	output(t, exec.Command("install", filepath.Join(built, lastRelease), s.engine.root))
	s.publishKeys()
	output(t, s.command("helm", "install", "troupe", releasedChart(t, lastRelease), inline(t, values),
		"--wait", "--timeout=8m",
		"--set=tls.enabled=true,tls.existingSecret=certificate,rollout.minReadySeconds=1,image.tag="+lastRelease))
	return s
}

// roll runs a command that must replace all nodes, one at a time.
func (s *secured) roll(l *load, what string, command *exec.Cmd) {
	before := s.founders()
	output(s.t, command)
	for _, p := range before {
		s.awaitSuccessor(p, isReady)
	}
	s.awaitStatus("up to date")
	s.checkStops()
	l.progress(what)
}

func TestChartUpgradesFromRelease(t *testing.T) {
	oauth := inline(t, `
image: {tag: new}
volumes: [{name: issuer, secret: {secretName: issuer}}]
volumeMounts: [{name: issuer, mountPath: /issuer}]
config: {listener.name.internal.sasl.enabled.mechanisms: OAUTHBEARER, `+issuerSettings+`}`)
	withPasswords := func(t *testing.T) (*secured, *load) {
		s := installRelease(t, `{auth: {enabled: true}, external: {enabled: true, domain: kafka.test},
  connect: {enabled: true, replicas: 1}}`)
		login := scram.Auth{User: "admin", Pass: s.secret("troupe")["admin-password"]}.AsSha512Mechanism()
		return s, startLoad(s.kubelet, "troupe-1.kafka.test:9094", kgo.Dialer(s.dialTLS), kgo.SASL(login))
	}
	t.Run("old-image", func(t *testing.T) {
		s, l := withPasswords(t)
		defer s.close()
		// The two charts may describe the same pods.
		s.roll(l, "new chart", s.helm("--reuse-values", "--wait", "--set=podAnnotations.chart=new"))
		s.roll(l, "rollback", s.command("helm", "rollback", "troupe", "--wait"))
		l.verify()
	})
	t.Run("oauth", func(t *testing.T) {
		s, l := withPasswords(t)
		defer s.close()
		s.roll(l, "only OAuth", s.helm("--reuse-values", "--wait", oauth))
		s.roll(l, "SCRAM again", s.helm("--reuse-values", "--wait",
			inline(t, "config: {listener.name.internal.sasl.enabled.mechanisms: SCRAM-SHA-512}")))
		l.verify()
	})
	t.Run("mtls", func(t *testing.T) {
		s := installRelease(t, "config: {ssl.client.auth: required, ssl.truststore.location: /etc/troupe/tls/ca.crt}")
		defer s.close()
		l := startLoad(s.kubelet, "troupe:9092", kgo.Dialer(s.visitor("cleo").dial))
		s.roll(l, "new image", s.helm("--reuse-values", "--wait", "--set=image.tag=1"))
		s.roll(l, "no certificates", s.helm("--reuse-values", "--wait", `--set=config.ssl\.client\.auth=none`))
		l.verify()
	})
}
