//go:build integration

package packages

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/troupe-broker/troupe/tests/wait"
)

// awaitStatus waits for a part of the operator's status.
func (k *kubelet) awaitStatus(part string) {
	k.t.Helper()
	wait.NoError(k.t, patience, func() error {
		var set struct{ Metadata metadata }
		if err := k.request(http.MethodGet, setPath, nil, &set); err != nil {
			return err
		}
		return lacks(set.Metadata.Annotations["troupe/status"], part)
	})
}

// founders returns the first three pods when they are ready.
func (k *kubelet) founders() (pods [3]*pod) {
	k.t.Helper()
	for i := range pods {
		pods[i] = k.awaitPod(fmt.Sprint("troupe-", i), isReady)
	}
	return pods
}

// awaitSuccessor waits until a pod was replaced by one that meets a condition.
func (k *kubelet) awaitSuccessor(old *pod, condition func(*pod) bool) {
	k.t.Helper()
	k.awaitPod(old.Metadata.Name, func(p *pod) bool { return p != old && condition(p) })
}

func (k *kubelet) checkStops() {
	k.t.Helper()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.riskyStops != nil {
		k.t.Fatal(k.riskyStops)
	}
}

// rollWithOneNodeDown changes the pods' template while the first pod is down. Kubernetes' own
// rolling update would stop the last pod then.
func rollWithOneNodeDown(k *kubelet, l *load, change func()) {
	before := k.founders()
	k.setDown("troupe-0")
	k.awaitPod("troupe-0", isUnready)
	l.progress("one node killed")
	change()
	k.awaitSuccessor(before[0], isUnready)
	k.awaitStatus("troupe-0 is not ready")
	l.progress("rollout held")
	k.checkStops()
	k.setDown()
	for _, p := range before {
		k.awaitSuccessor(p, isReady)
	}
	k.awaitStatus("up to date")
	k.checkStops()
	l.progress("rollout")
}

// killAll deletes all nodes without a clean stop. They return with new addresses.
func killAll(k *kubelet, l *load) {
	before := k.founders()
	k.setDown("troupe-0", "troupe-1", "troupe-2")
	for _, p := range before {
		k.awaitPod(p.Metadata.Name, isUnready)
		must(k.t, k.request(http.MethodDelete, p.path(), object{}, nil))
	}
	for _, p := range before {
		k.awaitSuccessor(p, isUnready)
	}
	k.setDown()
	k.founders()
	l.progress("full outage")
}

// TestKubernetes runs the plain manifest.
func TestKubernetes(t *testing.T) {
	t.Parallel()
	k := startKubernetes(t)
	defer k.close()
	k.setDown("troupe-1", "troupe-2")
	k.createSecret("troupe", object{"cluster-secret": "the secret of the test"})
	k.kubectl("apply", "-f", deploy+"kubernetes.yaml")
	k.patch(setPath, object{"spec": object{"minReadySeconds": 1}})
	first := k.awaitPod("troupe-0", func(p *pod) bool { return p.isLive.Load() })
	if spec := first.Spec.Containers[0]; first.passes(spec, spec.ReadinessProbe) {
		t.Error("one pod of three is ready")
	}
	k.setDown()
	k.founders()
	l := startLoad(k, "troupe-bootstrap:9092")
	l.awaitNodes(3)
	// kubectl port-forward connects to the pod's loopback address.
	must(t, first.get("127.0.0.1:9644", "localhost:9644", consolePage))
	if k.host.get(first.ip()+":9644", "troupe-console:9644", consolePage) == nil {
		t.Error("the console serves other pods without a login")
	}
	rollWithOneNodeDown(k, l, func() { k.kubectl("rollout", "restart", "statefulset/troupe") })
	killAll(k, l)
	k.kubectl("scale", "statefulset/troupe", "--replicas=4")
	added := k.awaitPod("troupe-3", isReady)
	contains(t, output(t, added.troupe("node", "list", "-b", "localhost:9092")), "troupe-0.troupe", "troupe-3.troupe")
	l.verify()
}
