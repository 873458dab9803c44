package kafka

import (
	"net"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// askSettings asks for the settings of the topic t so many times.
func askSettings(times int) *kmsg.DescribeConfigsRequest {
	topic := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"}
	return &kmsg.DescribeConfigsRequest{Resources: slices.Repeat([]kmsg.DescribeConfigsRequestResource{topic}, times)}
}

func TestResponsesThatGrowWithTheClusterWaitForMemory(t *testing.T) {
	img := cluster(map[string]int{"t": 1, "wide": 4000})
	narrow := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}
	wide := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("wide")}}}
	someOffsets := &kmsg.OffsetFetchRequest{Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t"}}}
	for q, waits := range map[kmsg.Request]bool{
		narrow: false, wide: true, &kmsg.MetadataRequest{}: true,
		askSettings(1): false, askSettings(1000): true,
		someOffsets: false, &kmsg.OffsetFetchRequest{}: true,
		&kmsg.DescribeLogDirsRequest{}: true, &kmsg.ListGroupsRequest{}: true, &kmsg.DescribeGroupsRequest{}: true,
		&kmsg.HeartbeatRequest{}: false,
	} {
		memory, name := NewMemory(1<<20, 0), kmsg.NameForKey(q.Key())
		share := memory.descriptions
		share.Add(share.BytesMax())
		h := newHarness(t, img, func(o *Options) { o.Memory = memory })
		h.reply = func(message.Address, any) any { return &message.LogChanged{} }
		h.ask(q, 2, 1)
		if share.HasWaiters() != waits || (waits && len(h.wire.answers) > 0) {
			t.Errorf("%s waits: %v, want %v", name, share.HasWaiters(), waits)
		}
		share.Release(share.BytesMax())
		h.run()
		h.sleep(adminTimeout)
		if len(h.wire.answers) != 1 || share.Bytes() != 0 {
			t.Errorf("%s: %d responses, and %d bytes are held", name, len(h.wire.answers), share.Bytes())
		}
	}
}

func TestAnActorThatHangsHoldsNoMemoryForResponses(t *testing.T) {
	memory := NewMemory(1<<20, 0)
	h := newHarness(t, cluster(map[string]int{groupTopic: 1}), func(o *Options) { o.Memory = memory })
	h.ask(&kmsg.ListGroupsRequest{}, 2, 1)
	before := memory.descriptions.Bytes()
	h.sleep(estimateTime)
	if after := memory.descriptions.Bytes(); before == 0 || after != 0 || len(h.asks) != 1 {
		t.Errorf("%d bytes are held and then %d, for %d coordinators", before, after, len(h.asks))
	}
}

func TestSettingsAreEncodedInPiecesUpToALimit(t *testing.T) {
	memory := NewMemory(1<<20, 0)
	memory.descriptions.Resize(vectoredWriteBytes)
	h := newHarness(t, cluster(map[string]int{"t": 1}), func(o *Options) { o.Memory = memory })
	for version := range describeConfigs.max + 1 {
		want := call(h, askSettings(1), kmsg.NewPtrDescribeConfigsResponse(), version).Resources[0]
		all := call(h, askSettings(1000), kmsg.NewPtrDescribeConfigsResponse(), version).Resources
		described := slices.IndexFunc(all, func(r kmsg.DescribeConfigsResponseResource) bool {
			return !reflect.DeepEqual(r, want)
		})
		if len(all) != 1000 || len(want.Configs) == 0 || described < 100 ||
			stringOrEmpty(all[described].ErrorMessage) != settingsTooLarge.Message {
			t.Errorf("version %d: %d of %d resources are described", version, described, len(all))
		}
	}
}

// The pipe of a direct connection has no buffer, so nothing of the response leaves the node.
func TestAClientThatReadsNoResponseHoldsUpNobody(t *testing.T) {
	memory := NewMemory(1<<20, 0)
	memory.descriptions.Resize(1 << 20)
	l, s := openWith(t, setting.Values{}, Limits{}, nil, func(o *Options) { o.Memory = memory })
	s.image.Store(cluster(nil))
	stalled, served := net.Pipe()
	defer stalled.Close()
	if err := l.ServeDirect(served, Direct{Principal: anonymous}); err != nil {
		t.Fatal(err)
	}
	frame := framed(request(askSettings(300), 1, 1))
	stalled.Write(frame)
	stalled.Read(make([]byte, 1))
	if held := memory.descriptions.Bytes(); held < 300<<10 {
		t.Errorf("%d bytes are held for a response that is not read", held)
	}
	other := dial(t, l)
	other.Write(frame)
	receive(t, other, kmsg.NewPtrDescribeConfigsResponse(), 1, 1)
	hungUp(t, stalled)
}

func TestTheSharesFollowTheMemoryLimit(t *testing.T) {
	memory := NewMemory(1<<30, 1<<30)
	memory.SetLimit(setting.Layers{}, 256<<20)
	for _, u := range memory.Uses() {
		if want := u.Share.Of(256 << 20); u.BytesMax != want {
			t.Errorf("%s has %d bytes, want %d", u.Share.Name, u.BytesMax, want)
		}
	}
}
