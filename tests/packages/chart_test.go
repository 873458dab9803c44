//go:build integration

package packages

import (
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

func values(name string) string { return "--values=testdata/values/" + name + ".yaml" }

// offlineHelm returns a command that knows no cluster.
func offlineHelm(t *testing.T, args ...string) *exec.Cmd {
	c := exec.Command(tool(t, "helm"), args...)
	home := t.TempDir()
	c.Env = []string{"HOME=" + home, "KUBECONFIG=" + filepath.Join(home, "none")}
	return c
}

// TestChartInstallsAndUpgrades upgrades one release through all sets of values, without pods.
func TestChartInstallsAndUpgrades(t *testing.T) {
	needSandbox(t)
	t.Parallel()
	a := startAPIServer(t, newSandbox(t, "mount -t proc proc /proc; ip address add 10.0.0.1/32 dev lo"+idle))
	a.defineCustomKinds()
	generated := map[string]map[string]string{}
	apply := func(set string) {
		output(t, offlineHelm(t, "lint", "--strict", chart, set))
		if out, err := a.helm(set).CombinedOutput(); err != nil || strings.Contains(strings.ToLower(string(out)), "warn") {
			t.Fatalf("%s: %v\n%s", set, err, out)
		}
		for _, name := range []string{"troupe", "troupe-user-shop"} {
			now := a.secret(name)
			if len(generated[name]) > 0 && !maps.Equal(now, generated[name]) {
				t.Errorf("%s has changed the Secret %s", set, name)
			}
			generated[name] = now
		}
	}
	for _, set := range []string{values("single"), "--set=replicas=3,proxy.enabled=true", values("everything"),
		values("cert-manager")} {
		apply(set)
	}
	wait.NoError(t, patience, func() error {
		return lacks(fmt.Sprint(a.request(http.MethodPatch, setPath+"/scale?dryRun=All", object{"spec": object{"replicas": 4}}, nil)), "must be drained")
	})
	refused(t, a.helm("--reuse-values", "--set=replicas=3", "--no-hooks"), "must be drained")
	a.patch(setPath+"/status", object{"status": object{"replicas": 5, "readyReplicas": 5}})
	refused(t, a.helm("--set=replicas=5"), "allowFullRestart")
	a.kubectl("scale", "statefulset/troupe", "--replicas=0")
	output(t, a.command("helm", "uninstall", "troupe"))
	apply(values("everything"))
	if len(generated["troupe"]["cluster-secret"]) < 32 || len(generated["troupe-user-shop"]["password"]) < 32 {
		t.Errorf("the generated secrets are %v", generated)
	}
	contains(t, a.kubectl("get", "configmap/troupe", "-o", "yaml"), "log.retention.ms=604800000\n")
	rendered := a.command("kubectl", "apply", "-f", "-")
	rendered.Stdin = strings.NewReader(output(t, offlineHelm(t, "template", "troupe", chart, "-n", namespace, "-s", "templates/secrets.yaml")))
	refused(t, rendered, "immutable")
}

func TestChartRefusesWrongValues(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	for set, message := range map[string]string{
		"replicas=2":                 "cannot be 2",
		"tls.enable=true":            "enable",
		"tls.enabled=true":           "exactly one",
		"tls.existingSecret=a":       "tls.enabled=true",
		"auth.users[0].name=a":       "auth.enabled=true",
		"external.enabled=true":      "let anybody in",
		"backup.enabled=true":        "backup.url",
		"tieredStorage.enabled=true": "tieredStorage.url",
		"config.listeners=a":         "cannot set listeners",

		"config.a=9223372036854775807":    "quote it",
		"resources.limits.memory=1.5Gi":   "is above",
		"resources.cpu.cores=1":           "cpu",
		"podSecurityContext.enabled=true": "enabled",

		`config.authorizer\.class\.name=acl`:  "needs logins",
		`config.listener\.name\.private\.a=b`: "chart's own",
		"apply.users[0].name=troupe-connect":  "one place",
		"apply.acls[0].user=anna":             "nothing would enforce",
		"apply.connectors[0].name=a":          "connect.enabled",

		"auth.enabled=true,auth.users[0].name=admin":                               "reserved",
		"console.enabled=true,console.config.oidc.issuer=https://login.example":    "console.config.url",
		"connect.acls[0].resource=topic,connect.acls[0].operations={read}":         "name",
		"console.enabled=true,console.ingress.enabled=true,console.ingress.host=a": "let anybody in",
	} {
		refused(t, offlineHelm(t, "template", chart, "--set", set), message)
	}
	refused(t, offlineHelm(t, "template", chart, inline(t, "image: {tag: 1.10}")), "quote it")
	refused(t, offlineHelm(t, "template", "1st", chart), "start with a letter")
}

func TestChartDerivesLimitsAndPolicies(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	rendered := output(t, offlineHelm(t, "template", "troupe", chart, values("single"), "--set=networkPolicy.enabled=true,resources.requests.memory=8Gi",
		"--set-string=config.a=9223372036854775807"))
	contains(t, strings.Join(strings.Fields(rendered), " "), "limits: memory: 8Gi", "a=9223372036854775807",
		"NetworkPolicy metadata: name: troupe-console", "NetworkPolicy metadata: name: troupe-connect")
}

func TestChartHasAProxyOnRequest(t *testing.T) {
	t.Parallel()
	template := func(args ...string) *exec.Cmd {
		return offlineHelm(t, append([]string{"template", "troupe", chart, "-n", "shop"}, args...)...)
	}
	if strings.Contains(output(t, template())+output(t, template("--set=proxy=null")), "troupe-proxy") {
		t.Error("the proxy runs by default, or with the values of an older release")
	}
	const secured = "--set=proxy.enabled=true,auth.enabled=true,tls.enabled=true,tls.certManager.enabled=true"
	rendered := output(t, template(secured, "--set=networkPolicy.enabled=true,serviceMonitor.enabled=true"))
	for _, kind := range []string{"Deployment", "Service", "Certificate", "NetworkPolicy", "ServiceMonitor"} {
		contains(t, strings.Join(strings.Fields(rendered), " "), kind+" metadata: name: troupe-proxy")
	}
	contains(t, rendered, "--hosts=troupe-proxy,troupe-proxy.shop,", "--https-cert=", "ports: [{port: 8082}]")
	refused(t, template(secured, `--set=config.listener\.name\.internal\.ssl\.client\.auth=required`), "only passwords")
}

type valueSchema struct{ Properties map[string]valueSchema }

// TestChartIsDocumented checks that each value has a comment, and the chart's version.
func TestChartIsDocumented(t *testing.T) {
	var schema valueSchema
	var defaults yaml.Node
	var about struct{ Version string }
	for file, into := range map[string]any{"/values.schema.json": &schema, "/values.yaml": &defaults, "/Chart.yaml": &about} {
		must(t, yaml.Unmarshal([]byte(read(t, chart+file)), into))
	}
	contains(t, read(t, "../../node/version.go"), `development = "`+about.Version+`"`)
	contains(t, read(t, chart+"/Chart.yaml"), "appVersion: "+about.Version+"\n")
	var check func(string, valueSchema, *yaml.Node)
	check = func(prefix string, schema valueSchema, defaults *yaml.Node) {
		for pair := range slices.Chunk(defaults.Content, 2) {
			name := pair[0].Value
			if s := schema.Properties[name]; s.Properties != nil {
				check(prefix+name+".", s, pair[1])
			} else if pair[0].HeadComment == "" {
				t.Errorf("values.yaml has no comment for %s", prefix+name)
			}
		}
	}
	check("", schema, defaults.Content[0])
}
