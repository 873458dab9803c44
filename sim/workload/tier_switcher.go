package workload

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sim/check"
)

// TieredConfigs returns the configs of a topic whose disks keep as little as they can.
func TieredConfigs() map[string]string {
	return map[string]string{"remote.storage.enable": "true", "local.retention.bytes": "0", "segment.bytes": "1024"}
}

// tierSwitcher switches the tiering of a topic on and off, and makes its tier read-only (KIP-950).
// It also asks for a topic that is both tiered and compacted.
type tierSwitcher struct {
	connection
	spec  Spec
	topic *check.Topic
	// on has the configs with which the topic copies records.
	on      map[string]string
	healing bool
	// unanswered is set once a change may take effect after later ones, as on a paused node.
	unanswered bool
}

func newTierSwitcher(w World, h *check.History, s Spec, t *check.Topic) *tierSwitcher {
	on := map[string]string{"remote.storage.enable": "true", "remote.log.copy.disable": "false"}
	for _, name := range []string{"local.retention.bytes", "local.retention.ms"} {
		on[name] = cmp.Or(t.Configs[name], "-2")
	}
	return &tierSwitcher{connection: newConnection(w, h, s.Name), spec: s, topic: t, on: on}
}

// Start is part of Client.
func (s *tierSwitcher) Start() { s.later(s.pace(s.spec.PaceMillis), s.sendNext) }

func (s *tierSwitcher) sendNext() {
	switch n := s.chance.IntN(8); {
	case s.healing:
	case n < 2:
		s.topic.TieringEndRequested()
		s.alter(map[string]string{"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
	case n < 3:
		// Else records expire without an upload.
		s.topic.Tiered = s.topic.Tiered && s.topic.UnlimitedRetention()
		s.alter(map[string]string{"remote.storage.enable": "true", "remote.log.copy.disable": "true",
			"local.retention.bytes": "-2", "local.retention.ms": "-2"})
	case n < 4:
		s.alter(map[string]string{"remote.storage.enable": "true", "cleanup.policy": "compact"})
	default:
		s.alter(s.on)
	}
}

func (s *tierSwitcher) alter(configs map[string]string) {
	s.world.Note("%s: %s gets %v", s.name, s.topic.Name, configs)
	res := configResource(kmsg.ConfigResourceTypeTopic, s.topic.Name, "")
	for _, name := range sorted(configs) {
		s.history.ConfigRequested(s.topic, name)
		res.Configs = append(res.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(configs[name])})
	}
	s.anyNode().call(alterConfigsRequest(res), time.Duration(s.spec.PatienceMillis)*time.Millisecond, func(r kmsg.Response, _ error) {
		a, ok := r.(*kmsg.IncrementalAlterConfigsResponse)
		s.unanswered = s.unanswered || !ok
		if !s.unanswered && a.Resources[0].ErrorCode == 0 {
			for name, value := range configs {
				s.history.ConfigAcked(s.topic, name, value)
			}
		}
		s.Start()
	})
}

// Heal is part of Client.
func (s *tierSwitcher) Heal() { s.healing = true }

// Waiting is part of Client.
func (s *tierSwitcher) Waiting() string { return "" }
