package kafka

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// guarded is an option for a broker with an authorizer.
func guarded(o *Options) {
	o.Static = setting.NewValues(map[string]string{"authorizer.class.name": "acl", "super.users": "User:root"})
}

// rule returns a record that allows everybody an operation on topics whose names begin with prefix.
func rule(op kmsg.ACLOperation, prefix string) *message.ACLRecord {
	return &message.ACLRecord{ACL: message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypePrefixed, Name: prefix, Principal: "User:*", Host: "*",
		Operation: op, Permission: kmsg.ACLPermissionTypeAllow}}
}

// guardedLibrary returns a harness with topic t of one partition, which everybody may read.
func guardedLibrary(t testing.TB) *harness {
	h := newHarness(t, cluster(map[string]int{"t": 1}, rule(kmsg.ACLOperationRead, "t")), guarded)
	h.views[address("t", 0)] = newLog()
	return h
}

// revoke takes the right to read t.
func (h *harness) revoke() {
	gone := rule(kmsg.ACLOperationRead, "t")
	gone.Gone = true
	h.views[message.BrokerAt(me)] = with(h.image(), gone)
}

// TestARevokedRightEndsAWaitingFetch checks that records which arrive after a right was revoked are
// not sent to a client that waits for them.
func TestARevokedRightEndsAWaitingFetch(t *testing.T) {
	h := guardedLibrary(t)
	h.ask(fetchOf(1000, 1, "t", 0), 12, 1)
	h.silent()
	h.revoke()
	h.change(0, newLog(2))
	r := read(h, kmsg.NewPtrFetchResponse(), 12, 1)
	if p := r.Topics[0].Partitions[0]; p.ErrorCode != int16(message.TopicAuthorizationFailed) || len(p.RecordBatches) > 0 {
		t.Errorf("%+v", p)
	}
}

// TestARevokedRightEndsInASession checks that a session reports a revoked right for a partition
// that it no longer reads, because it has no new records.
func TestARevokedRightEndsInASession(t *testing.T) {
	h := guardedLibrary(t)
	id := h.begin(0)
	epoch := int32(1)
	for range emptyReadsMax + 1 {
		call(h, inSession(fetchOf(0, 1, "t"), id, epoch), kmsg.NewPtrFetchResponse(), 12)
		epoch++
	}
	h.revoke()
	r := call(h, inSession(fetchOf(1000, 1, "t"), id, epoch), kmsg.NewPtrFetchResponse(), 12)
	if len(r.Topics) != 1 || r.Topics[0].Partitions[0].ErrorCode != int16(message.TopicAuthorizationFailed) {
		t.Errorf("%+v", r)
	}
}

// TestCachedDecisionsFollowThePrincipal checks that the cache is not used for another principal.
func TestCachedDecisionsFollowThePrincipal(t *testing.T) {
	h := guardedLibrary(t)
	k := h.actor.(*connection)
	topic := access.Action{Operation: kmsg.ACLOperationDelete, Type: kmsg.ACLResourceTypeTopic, Name: "t"}
	if k.decide(h.image(), topic).Allowed {
		t.Error("everybody may delete the topic")
	}
	k.principal = "User:root"
	if !k.decide(h.image(), topic).Allowed {
		t.Error("a super user may not delete the topic")
	}
	for i := range 3 * cachedDecisionsMax {
		topic.Name = fmt.Sprint(i)
		k.decide(h.image(), topic)
	}
	if n := len(k.access.decisions); n > cachedDecisionsMax {
		t.Errorf("%d decisions are cached", n)
	}
}

// TestEveryTypeIsRefused checks that no type of resource is open for lack of an error code.
func TestEveryTypeIsRefused(t *testing.T) {
	h := guardedLibrary(t)
	for kind := range kmsg.ACLResourceType(20) {
		if code := h.actor.(*connection).check(h, h.image(), produceKey, access.Action{Operation: kmsg.ACLOperationDescribe, Type: kind, Name: "x"}); code == message.OK {
			t.Errorf("%v is open", kind)
		}
	}
}

// TestTopicsOfLaterImagesAreNotDeleted checks that a client without the right to delete a topic
// cannot do so at a broker that does not know the topic yet.
func TestTopicsOfLaterImagesAreNotDeleted(t *testing.T) {
	h := guardedLibrary(t)
	h.reply = func(_ message.Address, ask any) any {
		if refs := ask.(*message.DeleteTopics).Topics; len(refs) > 0 {
			t.Errorf("the controller is to delete %+v", refs)
		}
		return &message.TopicsDeleted{}
	}
	name := "tomorrow"
	for _, c := range []struct {
		topic kmsg.DeleteTopicsRequestTopic
		want  message.Code
	}{
		{kmsg.DeleteTopicsRequestTopic{Topic: &name}, message.UnknownTopicOrPartition},
		{kmsg.DeleteTopicsRequestTopic{TopicID: idOf(name)}, message.UnknownTopicID},
	} {
		r := call(h, &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{c.topic}, TimeoutMillis: 1000}, kmsg.NewPtrDeleteTopicsResponse(), 6)
		if len(r.Topics) != 1 || r.Topics[0].ErrorCode != int16(c.want) {
			t.Errorf("%+v, want %d", r, c.want)
		}
	}
}

// TestOnlyAdministratorsMakeStreams checks that rights on a topic are not enough to make it a
// stream, which could copy other topics and take the messages of their subjects. Nor are they
// enough to end or unseal one.
func TestOnlyAdministratorsMakeStreams(t *testing.T) {
	old, subjects := "t.>", "secret.>"
	h := newHarness(t, cluster(map[string]int{"t": 1}, rule(kmsg.ACLOperationCreate, "t"), rule(kmsg.ACLOperationAlterConfigs, "t"), config("t", "nats.subjects", old)), guarded)
	asked := 0
	h.reply = func(_ message.Address, ask any) any {
		switch ask := ask.(type) {
		case *message.CreateTopics:
			asked += len(ask.Topics)
			return &message.TopicsCreated{}
		case *message.AlterConfigs:
			asked += len(ask.Resources)
			return &message.Results{Problems: make([]message.Problem, len(ask.Resources))}
		}
		return nil
	}
	const refused = int16(message.ClusterAuthorizationFailed)
	create := &kmsg.CreateTopicsRequest{TimeoutMillis: 1000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "t2", NumPartitions: 1, ReplicationFactor: 1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "nats.subjects", Value: &subjects}}}}}
	if r := call(h, create, kmsg.NewPtrCreateTopicsResponse(), 7); r.Topics[0].ErrorCode != refused {
		t.Errorf("%+v", r)
	}
	for _, c := range []struct {
		op    kmsg.IncrementalAlterConfigOp
		value *string
		want  int16
	}{{kmsg.IncrementalAlterConfigOpSet, &subjects, refused}, {kmsg.IncrementalAlterConfigOpAppend, &subjects, refused},
		{kmsg.IncrementalAlterConfigOpSet, &old, 0}, {kmsg.IncrementalAlterConfigOpDelete, nil, refused}} {
		q := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "nats.subjects", Op: c.op, Value: c.value}}}}}
		if r := call(h, q, kmsg.NewPtrIncrementalAlterConfigsResponse(), 1); r.Resources[0].ErrorCode != c.want {
			t.Errorf("%+v: %+v", c, r)
		}
	}
	replace := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t",
		Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "nats.stream", Value: &subjects}}}}}
	if r := call(h, replace, kmsg.NewPtrAlterConfigsResponse(), 2); r.Resources[0].ErrorCode != refused {
		t.Errorf("%+v", r)
	}
	if asked != 1 {
		t.Errorf("the controller has got %d changes, want 1", asked)
	}
}

// TestChangedACLsAreAwaited checks that CreateAcls responds once the node applies the rule (S137).
func TestChangedACLsAreAwaited(t *testing.T) {
	h := newHarness(t, cluster(nil), guarded)
	h.actor.(*connection).principal = "User:root"
	h.reply = func(_ message.Address, ask any) any { return &message.Results{Problems: make([]message.Problem, 1)} }
	a := rule(kmsg.ACLOperationRead, "t")
	h.ask(&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: a.ResourceType, ResourcePatternType: a.Pattern, ResourceName: a.Name, Principal: a.Principal, Host: a.Host,
		Operation: a.Operation, PermissionType: a.Permission}}}, 3, 1)
	h.sleep(time.Second)
	h.silent()
	h.views[message.BrokerAt(me)] = with(h.image(), a)
	h.sleep(awaitImageBackoff)
	if r := read(h, kmsg.NewPtrCreateACLsResponse(), 3, 1); r.Results[0].ErrorCode != 0 {
		t.Errorf("%+v", r)
	}
}

// TestRefusalsAreLogged checks the audit log's lines, and that they name the cause.
func TestRefusalsAreLogged(t *testing.T) {
	h, m := guardedLibrary(t), &counted{requests: map[int16]int{}}
	h.actor.(*connection).opts.Metrics = m
	refuse := func(times int) {
		for range times {
			call(h, produceOf(1, "t", batch(1)), kmsg.NewPtrProduceResponse(), 9)
		}
	}
	log := audited(h)
	refuse(10)
	log.Flush()
	lines := strings.Split(strings.TrimSpace(h.logged.String()), "\n")
	if m.denied != 10 {
		t.Errorf("%d refusals are counted", m.denied)
	}
	if len(lines) != 2 || !strings.Contains(lines[1], "count=9") {
		t.Fatalf("%q", lines)
	}
	for _, want := range []string{`msg="access denied"`, "principal=User:ANONYMOUS", "remote=198.51.100.7:40000", "request=Produce", "operation=WRITE", "resource=TOPIC:t", `rule="no rule allows it"`, "count=1"} {
		if !strings.Contains(lines[0], want) {
			t.Errorf("%s is not in %s", want, lines[0])
		}
	}
}

// TestLoginsAreLogged checks the line for a client with a certificate.
func TestLoginsAreLogged(t *testing.T) {
	h := newHarness(t, cluster(nil), guarded, func(o *Options) { o.principal = "User:CN=a" })
	audited(h)
	h.tell(stage.Started{})
	if got := h.logged.String(); !strings.Contains(got, `msg="client logged in" principal="User:CN=a" remote=198.51.100.7:40000 listener=PLAINTEXT count=1`) {
		t.Errorf("%q", got)
	}
}

// TestHiddenTopicsHideTheirGroups checks that a group is not described to a client that may not see
// a topic which its members read.
func TestHiddenTopicsHideTheirGroups(t *testing.T) {
	all := &message.ACLRecord{ACL: message.ACL{ResourceType: kmsg.ACLResourceTypeGroup, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: "*", Principal: "User:*", Host: "*",
		Operation: kmsg.ACLOperationDescribe, Permission: kmsg.ACLPermissionTypeAllow}}
	for _, visible := range []bool{false, true} {
		img := cluster(map[string]int{groupTopic: 1, "t": 1}, all)
		if visible {
			img = with(img, rule(kmsg.ACLOperationRead, "t"))
		}
		h := newHarness(t, img, guarded)
		h.reply = func(message.Address, any) any {
			return &message.ConsumerGroupsDescribed{Groups: []message.DescribedConsumerGroup{{Group: "g", State: "Stable", Members: []message.DescribedConsumerMember{{Member: "m", Assignment: []message.PartitionID{at("t", 0)}}}}}}
		}
		g := call(h, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"g"}}, kmsg.NewPtrConsumerGroupDescribeResponse(), 1).Groups[0]
		if visible != (g.ErrorCode == 0 && len(g.Members) == 1) || !visible && (g.ErrorCode != int16(message.TopicAuthorizationFailed) || len(g.Members) > 0) {
			t.Errorf("visible %v: %+v", visible, g)
		}
	}
}

// BenchmarkDecide measures a decision that is cached, with 10,000 rules.
func BenchmarkDecide(b *testing.B) {
	var rules []message.MetadataRecord
	for i := range 10_000 {
		rules = append(rules, rule(kmsg.ACLOperationWrite, fmt.Sprint("topic-", i)))
	}
	h := newHarness(b, cluster(nil, rules...), guarded)
	k, img := h.actor.(*connection), h.image()
	topic := access.Action{Operation: kmsg.ACLOperationWrite, Type: kmsg.ACLResourceTypeTopic, Name: "topic-77"}
	b.ReportAllocs()
	for b.Loop() {
		if !k.decide(img, topic).Allowed {
			b.Fatal("denied")
		}
	}
}

func TestARollupOfAllNeedsTheRightToDelete(t *testing.T) {
	stream := config("t", "nats.stream", `{"config":{"allow_rollup_hdrs":true}}`)
	for _, codec := range []record.Codec{record.None, record.Gzip} {
		for _, c := range []struct {
			right  kmsg.ACLOperation
			rollup string
			taken  bool
		}{{kmsg.ACLOperationWrite, "sub", true}, {kmsg.ACLOperationWrite, "All", false}, {kmsg.ACLOperationAll, "all", true}} {
			h := newHarness(t, cluster(map[string]int{"t": 1}, stream, rule(c.right, "t")), guarded)
			h.ask(produceOf(1, "t", batch(1, func(b *record.Builder) {
				b.Codec = codec
				b.Add(noon.UnixMilli(), []byte("k"), nil, record.Header{Key: []byte("Nats-Rollup"), Value: []byte(c.rollup)})
			})), 9, 1)
			if taken := len(h.asks) > 0; taken != c.taken {
				t.Errorf("%+v with %v: taken is %v", c, codec, taken)
			}
		}
	}
}

func TestSchedulesNeedTheRightsForWhatTheyDo(t *testing.T) {
	stream := config("t", "nats.stream", `{"config":{"allow_msg_schedules":true}}`)
	for _, c := range []struct {
		name, value string
		forWriters  bool
	}{{"Nats-Schedule-Target", "t.a", true}, {"Nats-Schedule-Source", "t.a", false}, {"Nats-Schedule-Rollup", "all", false}} {
		for right, want := range map[kmsg.ACLOperation]bool{kmsg.ACLOperationWrite: c.forWriters, kmsg.ACLOperationAll: true} {
			h := newHarness(t, cluster(map[string]int{"t": 1}, stream, rule(right, "t")), guarded)
			h.ask(produceOf(1, "t", batch(1, func(b *record.Builder) {
				b.Add(noon.UnixMilli(), []byte("k"), nil, record.Header{Key: []byte(c.name), Value: []byte(c.value)})
			})), 9, 1)
			if taken := len(h.asks) > 0; taken != want {
				t.Errorf("%+v with %v: taken is %v", c, right, taken)
			}
		}
	}
}
