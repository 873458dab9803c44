package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestSettingsGiveStoredHeadersNoEffect(t *testing.T) {
	h := newHarness(t, cluster(map[string]int{"t": 1}), guarded)
	h.actor.(*connection).principal = "User:root"
	h.reply = func(message.Address, any) any { return &message.Results{} }
	definition := `{"config":{"allow_rollup_hdrs":true}}`
	q := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic,
		ResourceName: "t", Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "nats.stream", Value: &definition}}}}}
	if r := call(h, q, kmsg.NewPtrAlterConfigsResponse(), 2); r.Resources[0].ErrorCode != int16(message.PolicyViolation) {
		t.Errorf("%+v", r)
	}
}
