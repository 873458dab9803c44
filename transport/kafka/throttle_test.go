package kafka

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// TestThrottleTimeIsReported checks that every API with throttle_time_ms can report it, in each
// version.
func TestThrottleTimeIsReported(t *testing.T) {
	notFirst := []kmsg.Key{kmsg.Produce, kmsg.ApiVersions, kmsg.CreateDelegationToken, kmsg.DescribeDelegationToken}
	for row := range newVersions(servedAPIs()).all {
		if slices.Contains(notFirst, kmsg.Key(row.key)) {
			continue
		}
		for version := row.min; version <= row.max; version++ {
			resp := kmsg.ResponseForKey(row.key)
			resp.SetVersion(version)
			r := &Request{Key: row.key, Version: version, api: row, conn: &connection{}}
			r.response = r.beginResponse()
			r.response.Bytes = resp.AppendTo(r.response.Bytes)
			r.reportThrottle(1234 * time.Millisecond)
			if err := resp.ReadFrom(r.response.Bytes[r.headerBytes():]); err != nil {
				t.Fatalf("%s version %d: %v", kmsg.NameForKey(row.key), version, err)
			}
			field, ok := resp.(kmsg.ThrottleResponse)
			if !ok {
				continue
			}
			if got, _ := field.Throttle(); (got == 1234) != (version >= row.throttled) || row.throttled > 3 {
				t.Errorf("%s version %d reports %d ms; the first version is %d", kmsg.NameForKey(row.key), version, got, row.throttled)
			}
		}
	}
}

// throttled sends a request that exceeds a quota, and another one. It returns the throttle time of
// the first response, and checks that the second request waits for as long.
func throttled(t *testing.T, h *harness, q kmsg.Request, r kmsg.Response, version int16) time.Duration {
	t.Helper()
	millis, _ := call(h, q, r, version).(kmsg.ThrottleResponse).Throttle()
	wait := time.Duration(millis) * time.Millisecond
	h.ask(kmsg.NewPtrDescribeClientQuotasRequest(), 1, 7)
	if wait > 0 {
		h.silent()
		h.sleep(wait - time.Millisecond)
		h.silent()
		h.sleep(time.Millisecond)
	}
	read(h, kmsg.NewPtrDescribeClientQuotasResponse(), 1, 7)
	return wait
}

// TestProducersAreThrottled sends 20 KB with a quota of 1 KB a second, which Kafka measures over 10
// seconds.
func TestProducersAreThrottled(t *testing.T) {
	for version := int16(3); version <= 13; version++ {
		h := newHarness(t, cluster(map[string]int{"t": 1}, quotaOf("user=ANONYMOUS", "producer_byte_rate", 1000)))
		h.reply = func(message.Address, any) any { return &message.Appended{} }
		if got := throttled(t, h, produceOf(-1, "t", batch(1000)), kmsg.NewPtrProduceResponse(), version); got < 7*time.Second || got > 14*time.Second {
			t.Errorf("version %d: throttled for %v", version, got)
		}
		if got := throttled(t, h, produceOf(-1, "t", batch(1)), kmsg.NewPtrProduceResponse(), version); got > time.Second {
			t.Errorf("version %d: after the wait throttled for %v", version, got)
		}
	}
}

// TestConsumersAreThrottled checks that a response has no more than the quota allows in one window,
// except for one batch, and that connections share a quota.
func TestConsumersAreThrottled(t *testing.T) {
	quotas := NewClientQuotas()
	shared := func(o *Options) { o.Quotas = quotas }
	img := cluster(map[string]int{"t": 1}, quotaOf("client-id=test", "consumer_byte_rate", 100))
	open := func() *harness {
		h := newHarness(t, img, shared)
		h.views[address("t", 0)] = newLog(50, 50, 50, 50)
		return h
	}
	first := open()
	resp := kmsg.NewPtrFetchResponse()
	if got := throttled(t, first, fetchOf(0, 1, "t", 0), resp, 12); got > 3*time.Second {
		t.Errorf("the first response throttles for %v", got)
	}
	if size := len(resp.Topics[0].Partitions[0].RecordBatches); size == 0 || size > 1100 {
		t.Errorf("the first response has %d bytes", size)
	}
	if got := throttled(t, open(), fetchOf(0, 1, "t", 0), kmsg.NewPtrFetchResponse(), 12); got < 5*time.Second {
		t.Errorf("another connection of the client is throttled for %v", got)
	}
}

// TestMutationsAreLimited checks the error for a client whose quota is used up, in the versions
// that know it, and the throttle time for older ones. A topic that was not created does not count.
func TestMutationsAreLimited(t *testing.T) {
	for _, version := range []int16{5, 6} {
		h := newHarness(t, cluster(nil, quotaOf("user=*", "controller_mutation_rate", 1)))
		code := message.OK
		h.reply = func(_ message.Address, ask any) any {
			created := &message.TopicsCreated{}
			for _, n := range ask.(*message.CreateTopics).Topics {
				created.Results = append(created.Results, message.TopicCreated{Name: n.Name, Problem: message.Problem{Code: code}})
			}
			return created
		}
		create := func(partitions int32) (message.Code, int32) {
			q := kmsg.NewPtrCreateTopicsRequest()
			topic := kmsg.NewCreateTopicsRequestTopic()
			topic.Topic = "t"
			topic.NumPartitions = partitions
			topic.ReplicationFactor = 1
			q.Topics = append(q.Topics, topic)
			r := call(h, q, kmsg.NewPtrCreateTopicsResponse(), version)
			return message.Code(r.Topics[0].ErrorCode), r.ThrottleMillis
		}
		code = message.TopicAlreadyExists
		create(100)
		code = message.OK
		if version < 6 {
			h.sleep(90 * time.Second)
		}
		if got, wait := create(10); got != message.OK || wait != 0 {
			t.Errorf("version %d: the quota allows 10 partitions: code %d, throttled for %d ms", version, got, wait)
		}
		if got, wait := create(2); got != message.OK || (wait == 2000) != (version < 6) {
			t.Errorf("version %d: the quota is not exceeded yet: code %d, throttled for %d ms", version, got, wait)
		}
		if version < 6 {
			continue
		}
		if got, wait := create(1); got != message.ThrottlingQuotaExceeded || wait != 2000 {
			t.Errorf("version %d: the quota is exceeded: code %d, throttled for %d ms", version, got, wait)
		}
	}
}

// TestWorkIsThrottled checks request_percentage: 5 seconds of work with a tenth of a processor are
// too much, but a client waits for at most one second.
func TestWorkIsThrottled(t *testing.T) {
	h := newHarness(t, cluster(nil, quotaOf("user=*", "request_percentage", 10)))
	h.reply = func(message.Address, any) any {
		h.now = h.now.Add(5 * time.Second)
		return &message.Results{}
	}
	alter := func() time.Duration {
		return throttled(t, h, kmsg.NewPtrAlterUserSCRAMCredentialsRequest(), kmsg.NewPtrAlterUserSCRAMCredentialsResponse(), 0)
	}
	alter()
	if got := alter(); got != time.Second {
		t.Errorf("throttled for %v", got)
	}
}

// TestPipelinedProducersAreThrottled sends 30 requests of about 1 KB at once, with a quota of 1 KB
// a second. The partition answers none, so only the quota holds the next one back.
func TestPipelinedProducersAreThrottled(t *testing.T) {
	h := newHarness(t, cluster(map[string]int{"t": 1}, quotaOf("user=ANONYMOUS", "producer_byte_rate", 1000)))
	size := 0
	for i := range int32(30) {
		size = len(h.ask(produceOf(-1, "t", batch(55)), 9, i).Bytes)
	}
	if want := 10_000/size + 1; len(h.asks) != want {
		t.Errorf("%d requests of %d bytes have started, want %d", len(h.asks), size, want)
	}
}

// TestPipelinedWorkIsThrottled checks that requests which start together are counted one by one.
func TestPipelinedWorkIsThrottled(t *testing.T) {
	h := newHarness(t, cluster(map[string]int{"t": 1}, quotaOf("user=*", "request_percentage", 10)))
	started := 0
	h.actor.(*connection).opts.Tracer = slowTracer(func() {
		started++
		h.now = h.now.Add(400 * time.Millisecond)
	})
	h.ask(kmsg.NewPtrAlterUserSCRAMCredentialsRequest(), 0, 0)
	for i := range int32(30) {
		h.ask(produceOf(-1, "t", batch(1)), 9, i)
	}
	h.deliver(delivery{what: &message.Results{}, answers: h.asks[0].id})
	if started < 3 || started > 4 {
		t.Errorf("%d requests of 400 ms have started with a quota of one second", started)
	}
}

// slowTracer calls a function for each Produce request.
type slowTracer func()

func (f slowTracer) Continue(name, _ string, at time.Time) (message.Trace, func(time.Time)) {
	f()
	return f.Begin(name, at)
}

func (slowTracer) Begin(string, time.Time) (none message.Trace, end func(time.Time)) {
	return none, nil
}
