package protocol

import (
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func describedConfigs(version int16, values ...string) *kmsg.DescribeConfigsResponse {
	resource := kmsg.DescribeConfigsResponseResource{ResourceName: "orders"}
	for _, value := range values {
		config := kmsg.DescribeConfigsResponseResourceConfig{Name: "n", Value: &value}
		resource.Configs = append(resource.Configs, config)
	}
	return &kmsg.DescribeConfigsResponse{Version: version, Resources: []kmsg.DescribeConfigsResponseResource{resource}}
}

func TestFlexibleVersionsKeepLongStrings(t *testing.T) {
	values := []string{"", strings.Repeat("a", StringBytesMax+1), strings.Repeat("b", StringBytesMax),
		strings.Repeat("c", 1<<20)}
	sent, read := describedConfigs(4, values...), &kmsg.DescribeConfigsResponse{Version: 4}
	encoded := Append([]byte("head"), sent)
	if !strings.HasPrefix(string(encoded), "head") || read.ReadFrom(encoded[4:]) != nil {
		t.Fatalf("the response is %.40q", encoded)
	}
	for i, config := range read.Resources[0].Configs {
		if *config.Value != values[i] {
			t.Errorf("value %d is %.40q", i, *config.Value)
		}
	}
	if !reflect.DeepEqual(sent, describedConfigs(4, values...)) {
		t.Error("the message has changed")
	}
}

func TestLongStringsThatCannotBeEncoded(t *testing.T) {
	long := strings.Repeat("a", StringBytesMax+1)
	for name, m := range map[string]Message{
		"an old version":       describedConfigs(3, long),
		"an imitated stand-in": describedConfigs(4, standInPrefix+"00000000", long),
		"an unknown stand-in":  describedConfigs(4, long, standInPrefix+"00000007"),
		"a part of a stand-in": describedConfigs(4, long, standInPrefix),
	} {
		if encoded := Append([]byte("head"), m); encoded != nil {
			t.Errorf("%s gives %.40q", name, encoded)
		}
	}
}
