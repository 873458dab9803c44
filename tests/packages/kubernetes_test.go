package packages

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const namespace = "shop"

// apiServer is Kubernetes' own server, without nodes.
type apiServer struct{ client http.Client }

func startAPIServer(t *testing.T) *apiServer {
	needSandbox(t)
	etcd, server, dir := tool(t, "etcd"), tool(t, "kube-apiserver"), t.TempDir()
	s := newSandbox(t, "mount -t proc proc /proc"+idle)
	key, tokens := filepath.Join(dir, "key"), filepath.Join(dir, "tokens")
	output(t, exec.Command(tool(t, "openssl"), "ecparam", "-genkey", "-noout", "-name", "prime256v1", "-out", key))
	must(t, os.WriteFile(tokens, []byte("test,test,test,system:masters\n"), 0o600))
	s.start(s.command(etcd, "--data-dir", filepath.Join(dir, "etcd")))
	s.start(s.command(server, "--etcd-servers=http://127.0.0.1:2379", "--cert-dir", dir, "--token-auth-file", tokens,
		"--bind-address=127.0.0.1", "--advertise-address=10.0.0.1", "--service-cluster-ip-range=10.1.0.0/24",
		"--service-account-issuer=test", "--service-account-key-file", key, "--service-account-signing-key-file", key))
	a := &apiServer{http.Client{Transport: &http.Transport{DialContext: s.dial, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}}
	eventually(t, func() error { return a.request(http.MethodGet, "/readyz", nil, nil) })
	return a
}

// request fails for a warning too.
func (a *apiServer) request(method, path string, object, result any) error {
	body, err := json.Marshal(object)
	if err != nil {
		return err
	}
	request, err := http.NewRequest(method, "https://127.0.0.1:6443"+path+"?fieldValidation=Strict", bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer test")
	response, err := a.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	if warnings := response.Header.Values("Warning"); err != nil || response.StatusCode >= 300 || warnings != nil {
		return fmt.Errorf("%s: %s %v %v: %s", path, response.Status, warnings, err, body)
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(body, result)
}

type statefulSet struct {
	Metadata struct{ Name string }
	Spec     struct {
		ServiceName string
		Replicas    int
		Template    struct{ Spec podSpec }
	}
}

type podSpec struct {
	SecurityContext struct{ RunAsUser, RunAsGroup int }
	Containers      []podContainer
}

type podContainer struct {
	Command, Args []string
	Env           []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     struct{ FieldPath string }
			SecretKeyRef struct{ Key string }
		}
	}
	Ports []struct {
		Name          string
		ContainerPort int
	}
	LivenessProbe, ReadinessProbe struct{ HTTPGet struct{ Path, Port string } }
	VolumeMounts                  []struct{ MountPath string }
}

// createObjects creates the objects of the file in a namespace that demands the strictest standard
// of pod security.
func createObjects(t *testing.T) (set statefulSet) {
	a := startAPIServer(t)
	must(t, a.request(http.MethodPost, "/api/v1/namespaces", map[string]any{"metadata": map[string]any{
		"name": namespace, "labels": map[string]string{"pod-security.kubernetes.io/warn": "restricted"}}}, nil))
	for documents := yaml.NewDecoder(strings.NewReader(read(t, deploy+"kubernetes.yaml"))); ; {
		var object map[string]any
		err := documents.Decode(&object)
		if errors.Is(err, io.EOF) {
			return set
		}
		must(t, err)
		path := fmt.Sprintf("/apis/%s/namespaces/%s/%ss", object["apiVersion"], namespace, strings.ToLower(object["kind"].(string)))
		var result any
		if object["kind"] == "StatefulSet" {
			result = &set
		}
		must(t, a.request(http.MethodPost, strings.NewReplacer("/apis/v1", "/api/v1", "policys", "policies").Replace(path), object, result))
	}
}

// environment returns the variables of a pod, as the kubelet expands them.
func (c podContainer) environment(pod string, index int) (env []string) {
	sources := map[string]string{"metadata.name": pod, "metadata.namespace": namespace, "cluster-secret": "the secret of the test",
		"metadata.labels['apps.kubernetes.io/pod-index']": strconv.Itoa(index)}
	earlier := map[string]string{}
	for _, v := range c.Env {
		value := regexp.MustCompile(`\$\(\w+\)`).ReplaceAllStringFunc(v.Value, func(reference string) string { return earlier[reference] })
		value += sources[v.ValueFrom.FieldRef.FieldPath+v.ValueFrom.SecretKeyRef.Key]
		earlier["$("+v.Name+")"] = value
		env = append(env, v.Name+"="+value)
	}
	return env
}

// port returns ":NUMBER" for the name of a port.
func (c podContainer) port(name string) string {
	for _, p := range c.Ports {
		if p.Name == name {
			return fmt.Sprint(":", p.ContainerPort)
		}
	}
	return ""
}

// TestKubernetes runs the pods of the StatefulSet as Kubernetes has stored it.
func TestKubernetes(t *testing.T) {
	needSandbox(t)
	t.Parallel()
	var set statefulSet
	if !t.Run("objects", func(t *testing.T) { set = createObjects(t) }) || set.Spec.Replicas == 0 {
		t.SkipNow()
	}
	e, pod := newEngine(t), set.Spec.Template.Spec
	spec := pod.Containers[0]
	if user := fmt.Sprint(pod.SecurityContext.RunAsUser, ":", pod.SecurityContext.RunAsGroup); user != e.image["USER"] ||
		spec.VolumeMounts[0].MountPath != e.list("VOLUME")[0] || spec.Command != nil || spec.Args != nil {
		t.Fatalf("the pod has another user, volume or command than the image: %+v", pod)
	}
	run := func(index int) *container {
		name := fmt.Sprint(set.Metadata.Name, "-", index)
		return e.run(spec.environment(name, index), name+"."+set.Spec.ServiceName+"."+namespace+".svc")
	}
	probe := func(c *container, get struct{ Path, Port string }) error {
		return e.host.get(c.ip()+spec.port(get.Port), c.ip(), get.Path)
	}
	ready := func(c *container) error { return probe(c, spec.ReadinessProbe.HTTPGet) }

	first := run(0)
	eventually(t, func() error { return probe(first, spec.LivenessProbe.HTTPGet) })
	if ready(first) == nil || first.health() == nil {
		t.Error("one pod of three is ready")
	}
	for index := 1; index < set.Spec.Replicas; index++ {
		run(index)
	}
	client := func(args ...string) *exec.Cmd {
		return first.troupe(append(args, "-b", e.containers[1].ip()+spec.port("kafka"))...)
	}
	e.checkCluster(ready, client)
	// kubectl port-forward connects to the pod's loopback address.
	must(t, first.get("127.0.0.1"+spec.port("http"), "localhost:9644", consolePage))
	if e.host.get(first.ip()+spec.port("http"), "troupe-console:9644", consolePage) == nil {
		t.Error("the console serves other pods without a login")
	}

	added := run(set.Spec.Replicas)
	eventually(t, func() error { return ready(added) })
	contains(t, output(t, client("node", "list")), added.names[0])
}
