//go:build integration

package packages

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// render returns a chart's objects as JSON without quotes, by kind and name, like "Service/troupe".
func render(t *testing.T, chart string, args ...string) map[string]string {
	objects := map[string]string{}
	text := output(t, offlineHelm(t, append([]string{"template", "troupe", chart, "-n", namespace}, args...)...))
	for document := range strings.SplitSeq(text, "\n---") {
		var o object
		must(t, yaml.Unmarshal([]byte(document), &o))
		if o != nil {
			encoded, err := json.Marshal(o)
			must(t, err)
			name := o["kind"].(string) + "/" + o["metadata"].(object)["name"].(string)
			objects[name] = strings.ReplaceAll(string(encoded), `"`, "")
		}
	}
	return objects
}

func omits(t *testing.T, text, part string) {
	t.Helper()
	if text == "" || strings.Contains(text, part) {
		t.Errorf("want an object without %q:\n%s", part, text)
	}
}

func TestChartRendersForPlatforms(t *testing.T) {
	t.Parallel()
	all := render(t, chart, values("everything"), "--api-versions=security.openshift.io/v1", inline(t, `
image: {tag: 20270101}
commonLabels: {team: data, app.kubernetes.io/name: other}
commonAnnotations: {owner: ops}
nodeSelector: {pool: kafka}
external: {loadBalancerClass: nlb, nodeAnnotations: [{ip: a}, {ip: b}]}
serviceAccountAnnotations: {azure.workload.identity/client-id: id}
tieredStorage: {url: "azblob://tiers?storage_account=shop"}
backup: {url: "gs://backups", endpoint: "", existingSecret: ""}
connect: {nodeSelector: {pool: work}, podAnnotations: {vault: "yes"}, existingSecret: keys}
console: {config: {connect-topics: [a], roles: {default: viewer}}}
dashboard: {enabled: true}
apply: {users: {sam: {password: {secret: people, key: sam}}}, prune: ["*"]}`))
	for name, o := range all {
		contains(t, o, "team:data", "owner:ops", "app.kubernetes.io/name:troupe")
		omits(t, o, ":65532")
		if strings.Contains(o, "containers:") {
			contains(t, o, "sidecar.istio.io/nativeSidecar:true", "troupe:20270101,")
		}
		if strings.HasPrefix(name, "Service/") && strings.Count(o, "appProtocol:") != strings.Count(o, ",port:") {
			t.Errorf("a port has no protocol: %s", o)
		}
	}
	for name, parts := range map[string][]string{
		"StatefulSet/troupe":         {"azure.workload.identity/use:true", "pool:kafka", "metadata:{name:data}"},
		"Deployment/troupe-connect":  {"nodeSelector:{pool:work}", "vault:yes", "secretRef:{name:keys}"},
		"CronJob/troupe-backup":      {"GCE_METADATA_HOST"},
		"Service/troupe-1-external":  {"loadBalancerClass:nlb", "ip:b"},
		"Service/troupe-nodes":       {"{appProtocol:tcp,name:nats,port:4222}"},
		"ConfigMap/troupe-console":   {"default: viewer", "connect-topics"},
		"ConfigMap/troupe-dashboard": {"grafana_dashboard:1", "troupe_ready"},
		"Job/troupe-apply":           {"secretName:people", "--exclude=user:shop", "--exclude=topic:troupe-connect-*"},
		"NetworkPolicy/troupe":       {"vmagent]}]}}],ports:[{port:9644}]", "name:troupe}}}],ports:[{port:9093}]"},
	} {
		contains(t, all[name], parts...)
	}
	omits(t, all["StatefulSet/troupe"], "GCE_METADATA_HOST")
	open := render(t, chart, values("single"), "--set=networkPolicy.enabled=true,image.tag=1")
	omits(t, open["NetworkPolicy/troupe-connect"], "namespaceSelector:{}")
	contains(t, open["StatefulSet/troupe"], "runAsUser:65532", "troupe:1,")
}

// TestChartRendersLogins checks which listener the components use. TestChartLogins runs them.
func TestChartRendersLogins(t *testing.T) {
	t.Parallel()
	for _, r := range recipes {
		all, port := render(t, chart, values("logins"), inline(t, r.values)), ":9093"
		if r.open["sam"] == allPorts {
			port = ":9092"
			omits(t, all["ConfigMap/troupe"], "allowed.users")
		} else {
			contains(t, all["ConfigMap/troupe"], "private.scram-sha-512.sasl.scram.allowed.users=admin,")
		}
		for _, name := range []string{"Deployment/troupe-operator", "Deployment/troupe-connect",
			"Deployment/troupe-console", "CronJob/troupe-backup", "Job/troupe-apply"} {
			contains(t, all[name], port)
			omits(t, all[name], "anonymous")
		}
	}
}

func TestChartRendersNoConsoleBesideItsRoles(t *testing.T) {
	t.Parallel()
	const masks = "masks: [{topics: [a], fields: [b]}]"
	for given, isOff := range map[string]bool{
		"console: {enabled: true}":                                                         false,
		"console: {enabled: false, config: {" + masks + "}}":                               false,
		"console: {enabled: true, config: {" + masks + "}}":                                true,
		"console: {enabled: true, config: {roles: {default: viewer}}}":                     true,
		"console: {enabled: true, config: {clusters: [{name: a, " + masks + "}]}}":         true,
		"console: {enabled: true, args: [--read-only]}":                                    true,
		"{console: {enabled: true, args: [--read-only]}, config: {console.enabled: true}}": false,
	} {
		settings := render(t, chart, inline(t, given))["ConfigMap/troupe"]
		if strings.Contains(settings, "console.enabled=false") != isOff {
			t.Errorf("%s should turn the nodes' consoles off: %v\n%s", given, isOff, settings)
		}
	}
}

func TestChartRendersOneCertificateForAllPorts(t *testing.T) {
	t.Parallel()
	const required = ".ssl.client.auth=required"
	settings := func(more string) string {
		return render(t, chart, inline(t, `
tls: {enabled: true, existingSecret: certificate}
nats: {enabled: true}
config:
  listener.name.internal.ssl.client.auth: required
  listener.name.internal.ssl.truststore.location: /clients.pem
`+more))["ConfigMap/troupe"]
	}
	contains(t, settings(""), "nats"+required, "http"+required, "nats.ssl.truststore.location=/clients.pem",
		"http.ssl.truststore.location=/clients.pem")
	withPasswords := settings("auth: {enabled: true}")
	contains(t, withPasswords, "nats"+required, "http.security.protocol=SASL_SSL")
	omits(t, withPasswords, "http"+required)
	omits(t, settings("  listener.name.nats.ssl.client.auth: none"), "nats"+required)
}

func TestChartRendersLoginsFromASecret(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"TROUPE_SASL_ENABLED_MECHANISMS", "TROUPE_SSL_CLIENT_AUTH"} {
		env := inline(t, "env: [{name: "+name+", valueFrom: {secretKeyRef: {name: logins, key: value}}}]")
		all := render(t, chart, values("everything"), env)
		contains(t, all["StatefulSet/troupe"], name+",valueFrom:")
		contains(t, all["Deployment/troupe-connect"], ":9092")
		omits(t, all["ConfigMap/troupe"], "allowed.users")
		all = render(t, chart, values("everything"), env, inline(t, "config: {sasl.enabled.mechanisms: PLAIN}"))
		contains(t, all["Deployment/troupe-connect"], ":9093")
	}
}

func TestChartRendersWorkersClosedToScrapers(t *testing.T) {
	t.Parallel()
	contains(t, render(t, chart, values("everything"))["NetworkPolicy/troupe-connect"], "prometheus")
	closed := render(t, chart, values("everything"), "--set=networkPolicy.scrapeWorkers=false")
	omits(t, closed["NetworkPolicy/troupe-connect"], "prometheus")
	contains(t, closed["NetworkPolicy/troupe"], "prometheus")
}

// TestChartRendersWithOldDefaults does what "helm upgrade --reuse-values" does. Each such upgrade
// passes the defaults on, so the defaults of 0.4.0, which has the first chart, can still be in use.
func TestChartRendersWithOldDefaults(t *testing.T) {
	t.Parallel()
	for _, commit := range []string{"073f6910", lastRelease} {
		t.Run(commit, func(t *testing.T) { renderWithDefaultsOf(t, commit) })
	}
}

func renderWithDefaultsOf(t *testing.T, commit string) {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(chart)))
	replaceFile(t, dir+"/values.yaml", read(t, releasedChart(t, commit)+"/values.yaml"))
	hashes := regexp.MustCompile(`release[:=]\w+`)
	for _, more := range []string{"replicas=3", "apply.topics[0].name=a,prometheusRule.enabled=true,dashboard.enabled=true"} {
		old := render(t, dir, values("everything"), "--set", more)
		for name, want := range render(t, chart, values("everything"), "--set", more) {
			isSame := hashes.ReplaceAllString(old[name], "") == hashes.ReplaceAllString(want, "")
			if !isSame && !strings.HasPrefix(name, "Secret/") {
				t.Errorf("got %s\nwant %s", old[name], want)
			}
		}
	}
}

func TestChartRendersAsSubchart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.CopyFS(dir+"/charts/troupe", os.DirFS(chart)))
	replaceFile(t, dir+"/Chart.yaml", `{apiVersion: v2, name: shop, version: 1.0.0, dependencies: [
  {name: troupe, version: ">0.0.0-0", alias: east}, {name: troupe, version: ">0.0.0-0", alias: west}]}`)
	replaceFile(t, dir+"/values.yaml", `
global: {region: eu}
east: {nameOverride: east, openShift: true, apply: {topics: {orders: {partitions: 3}}}}
west: {nameOverride: west, openShift: true}`)
	all := render(t, dir)
	contains(t, all["ConfigMap/troupe-east-apply"], "partitions: 3")
	for _, name := range []string{"east", "west"} {
		omits(t, all["StatefulSet/troupe-"+name], "runAsUser")
		contains(t, all["Service/troupe-"+name], "app.kubernetes.io/name:"+name+"}")
	}
}

func TestChartRendersAlerts(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"alerts.yaml", "dashboard.json"} {
		if read(t, chart+"/files/"+file) != read(t, deploy+"monitoring/"+file) {
			t.Errorf("the chart's %s is stale: run go generate ./deploy/monitoring", file)
		}
	}
	text := output(t, offlineHelm(t, "template", "troupe", chart, "-n", namespace, "-s", "templates/alerts.yaml",
		values("everything"), "--set=prometheusRule.enabled=true,prometheusRule.disabled={TroupeUnderMinISR}"))
	contains(t, text, "release: prometheus", "{{ $labels.instance }}", `troupe_ready{job="troupe/troupe.shop"}`)
	contains(t, text, `troupe_connect_task_loss{job="troupe-connect",namespace="shop"}`)
	omits(t, text, "TroupeUnderMinISR")
	_, rules, _ := strings.Cut(text, "\nspec:")
	file := filepath.Join(t.TempDir(), "rules.yaml")
	replaceFile(t, file, rules)
	output(t, exec.Command(tool(t, "promtool"), "check", "rules", file))
}
