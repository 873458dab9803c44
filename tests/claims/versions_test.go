//go:build integration

package claims

import (
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// sample creates a valid and an invalid request in any version of an API.
type sample struct {
	good, bad func(version int16) kmsg.Request
	always    int16 // error code of the valid request, if it is refused too
}

// advertised returns the version ranges in the ApiVersions response, by API key.
func advertised(b *broker) map[int16]kmsg.ApiVersionsResponseApiKey {
	all := map[int16]kmsg.ApiVersionsResponseApiKey{}
	for _, k := range request[*kmsg.ApiVersionsResponse](b, 0, kmsg.NewPtrApiVersionsRequest()).ApiKeys {
		all[k.ApiKey] = k
	}
	return all
}

// TestEveryVersion sends a valid and an invalid request for each advertised API in each version,
// and checks the responses against their schemas (L1).
func TestEveryVersion(t *testing.T) {
	b := newBroker(t, "group.initial.rebalance.delay.ms=0")
	f := newFixture(b)
	samples := f.samples()
	for key, k := range advertised(b) {
		s, ok := samples[kmsg.Key(key)]
		if !ok {
			t.Errorf("there is no sample for %s", kmsg.NameForKey(key))
			continue
		}
		min := k.MinVersion
		if key == int16(kmsg.Produce) {
			min = 3 // older versions are advertised but not served (S3)
		}
		eachVersion(min, k.MaxVersion, func(version int16) {
			if s.good == nil { // the only node cannot be unregistered
			} else if got := errorsOf(b, version, s.good(version)); s.always == 0 && len(got) > 0 || s.always != 0 && !slices.Contains(got, s.always) {
				t.Errorf("%s in version %d: the valid request gets error codes %v", kmsg.NameForKey(key), version, got)
			}
			// DescribeCluster v0 has no field that could be invalid.
			if s.bad == nil || key == int16(kmsg.DescribeCluster) && version == 0 {
				return
			}
			if bad := s.bad(version); bad == nil {
				return
			} else if got := errorsOf(b, version, bad); len(got) == 0 {
				t.Errorf("%s in version %d: the invalid request is not refused", kmsg.NameForKey(key), version)
			}
		})
	}
}

// errorsOf sends a request and returns the error codes of the response that are not 0.
func errorsOf(b *broker, version int16, q kmsg.Request) []int16 {
	b.t.Helper()
	resp := request[kmsg.Response](b, version, q)
	return slices.DeleteFunc(errorCodes(reflect.ValueOf(resp)), func(code int16) bool { return code == 0 })
}

// TestVersionRanges checks that each advertised API has the highest version of Kafka 4.3, because
// kafka-python derives the broker's release from the ranges (L14). InitProducerId's v6 is unstable
// and does not count. APIs that are not served are not advertised.
//
// The APIs of streams groups, which kafka-python does not know, have the versions of Kafka 4.4.
func TestVersionRanges(t *testing.T) {
	release := kversion.V4_3_0()
	ofStreams := map[kmsg.Key]int16{kmsg.StreamsGroupHeartbeat: 1, kmsg.StreamsGroupDescribe: 1,
		kmsg.StreamsGroupTopologyDescriptionUpdate: 0}
	for key, k := range advertised(newBroker(t)) {
		max, ok := release.LookupMaxKeyVersion(key)
		if newer, isNewer := ofStreams[kmsg.Key(key)]; isNewer {
			max, ok = newer, true
		}
		if !ok || max != k.MaxVersion {
			t.Errorf("%s is advertised up to v%d, but Kafka 4.3 has v%d (known: %v)", kmsg.NameForKey(key), k.MaxVersion, max, ok)
		}
	}
}
