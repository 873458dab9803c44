package kubernetes

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/kubernetes/api"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// newRollout has a word for each pod, from number 0 on. No stop would cause an outage.
func newRollout(pods string) *rollout {
	r := &rollout{name: "t", settling: 10 * time.Second, outages: map[int32]*admin.Outage{}}
	for word := range strings.FieldsSeq(pods) {
		has := func(part string) bool { return strings.Contains(word, part) }
		p := pod{Metadata: api.Metadata{Name: podName("t", r.replicas)}, node: r.replicas, age: time.Hour, isOutdated: has("old"),
			hasOtherSecurity: has("plain"), isRunning: !has("crashed"), isReady: !has("crashed") && !has("unready"), isTerminating: has("stopping")}
		if has("just") {
			p.age = time.Second
		}
		if !has("missing") {
			r.pods = append([]pod{p}, r.pods...)
		}
		r.outages[p.node] = &admin.Outage{}
		r.replicas++
	}
	return r
}

func TestNextRestart(t *testing.T) {
	silent := func(r *rollout) {
		r.outages = nil
		r.unknown = errors.New("timeout")
	}
	vital := func(r *rollout) { r.outages[0].LosesMajority = true }
	stops := func(effect admin.Effect, interruptible ...string) func(*rollout) {
		return func(r *rollout) {
			r.interruptible = interruptible
			r.outages[2].Partitions = []admin.StoppedPartition{{Partition: admin.Partition{Topic: "logs"}, Effect: effect}}
		}
	}
	deleted := func(replicas ...int32) func(*rollout) {
		return func(r *rollout) {
			for node := range r.outages {
				p := admin.Partition{Topic: "logs~0a", Replicas: replicas, ISR: replicas[:1]}
				r.outages[node].Partitions = []admin.StoppedPartition{{Partition: p, Effect: admin.EffectNoLeader}}
			}
		}
	}
	for _, c := range []struct {
		pods   string
		change func(*rollout)
		stops  int
		status string
	}{
		{"new new new", nil, 0, ""},
		{"old old old", nil, 1, "restarting t-2"},
		{"old old old", deleted(2, 1), 0, "logs~0a/0, which has replicas out of sync"},
		{"old old new-just", nil, 0, "t-2 has only just"},
		{"old old new-crashed", nil, 0, "t-2 is not ready"},
		{"new-crashed old old", nil, 0, "t-0 is not ready"},
		{"missing old old", nil, 0, "t-0 does not exist"},
		{"old-stopping old old", nil, 0, "t-0 is stopping"},
		{"old-crashed old old", silent, 1, "replacing t-0"},
		{"old-just-crashed old old", nil, 0, "t-0 is not ready"},
		{"old-unready old old", nil, 1, "replacing t-0"},
		{"old-unready old old", silent, 0, "t-0 is not ready"},
		{"old-unready old new-crashed", vital, 0, "not ready"},
		{"old-unready old old-stopping", nil, 0, "t-2 is stopping"},
		{"old-unready old-unready new-unready", silent, 1, "replacing t-1"},
		{"old old old", silent, 0, "timeout"},
		{"old new new", vital, 0, "no majority"},
		{"old new new", func(r *rollout) { delete(r.outages, 0) }, 0, "not a member"},
		{"old", vital, 1, "restarting t-0"},
		{"old old old", stops(admin.EffectBelowMinISR), 1, "restarting t-1"},
		{"new new old", stops(admin.EffectNoLeader, "other"), 0, "logs/0"},
		{"new new old", stops(admin.EffectNoLeader, "log*"), 1, "restarting t-2"},
		{"new new old", stops(admin.EffectUncleanElection, "*"), 0, "logs/0"},
		{"old-plain old-plain old-plain", silent, 0, "allowFullRestart"},
		{"old-plain old-plain old-plain", func(r *rollout) { r.allowsFullRestart = true }, 3, "together"},
		{"old old old", func(r *rollout) { r.allowsFullRestart = true }, 1, "restarting t-2"},
	} {
		r := newRollout(c.pods)
		if c.change != nil {
			c.change(r)
		}
		got := r.next()
		if len(got.pods) != c.stops || !strings.Contains(got.status, c.status) || (got.status == "") != (c.status == "") ||
			got.evicts != strings.HasPrefix(c.status, "restarting") {
			t.Errorf("%s: got %+v, want %d stops and %q", c.pods, got, c.stops, c.status)
		}
	}
}

func TestScaleRefusal(t *testing.T) {
	for _, c := range []struct {
		// nodes has a letter for each: voter, observer, or a voter that is down. The first three stay.
		nodes    string
		replicas int
		want     string
	}{
		{"vvvvv", 3, ""}, {"vvvvd", 3, ""}, {"vvvvv", 4, "4 replicas"}, {"dvvvv", 3, "node 0 is down"}, {"voovv", 3, "1 of 3 voters"},
	} {
		state := &admin.Cluster{Partitions: []admin.Partition{{Replicas: make([]int32, c.replicas)}}}
		for id, letter := range c.nodes {
			n := map[rune]admin.Node{'v': {State: admin.Alive, Role: admin.Voter}, 'o': {State: admin.Alive, Role: admin.Observer},
				'd': {State: admin.Fenced, Role: admin.Voter}}[letter]
			n.ID = int32(id)
			state.Nodes = append(state.Nodes, n)
		}
		if got := scaleRefusal(state, []int32{3, 4}); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestExternalAddress(t *testing.T) {
	const internal, external = `{"type":"InternalIP","address":"192.0.2.1"}`, `{"type":"ExternalIP","address":"2001:db8::1"}`
	for _, c := range []struct{ kind, ingress, addresses, host, want string }{
		{"LoadBalancer", "", "", "", ""},
		{"LoadBalancer", "", "", "a.example", "a.example:9094"},
		{"LoadBalancer", `{"hostname":"b.example"}`, "", "", "b.example:9094"},
		{"LoadBalancer", `{"ip":"192.0.2.7"}`, "", "", "192.0.2.7:9094"},
		{"NodePort", "", internal, "", "192.0.2.1:31000"},
		{"NodePort", "", internal + "," + external, "", "[2001:db8::1]:31000"},
	} {
		object := []byte(`{"spec":{"type":"` + c.kind + `","ports":[{"port":9094,"nodePort":31000}]},
			"status":{"loadBalancer":{"ingress":[` + c.ingress + `]},"addresses":[` + c.addresses + `]}}`)
		service, machine := &api.Service{}, &api.Machine{}
		err := errors.Join(json.Unmarshal(object, service), json.Unmarshal(object, machine))
		if got := externalAddress(service, machine, c.host); err != nil || got != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
