package kafka

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// fakeMirrors has topics and groups whose names begin with the right that everybody has on them.
type fakeMirrors struct {
	jobs int
	cut  *mirroring.Cut
	// batches are those of every ticket.
	batches [][]byte
}

func (*fakeMirrors) Status(string) []protocol.MirrorStatus {
	return []protocol.MirrorStatus{{Name: "m", Problems: []string{"the offsets of the group hidden are not copied"},
		Topics: []protocol.MirrorTopicStatus{{Name: "hidden"}, {Name: "described"}},
		Groups: []protocol.MirrorGroupStatus{{Name: "hidden"}, {Name: "described"}}}}
}

func (f *fakeMirrors) Job(*protocol.MirrorJob) protocol.MirrorJobState {
	f.jobs++
	return protocol.MirrorJobState{Started: f.jobs == 1}
}

func (*fakeMirrors) Progress(mirroring.ProgressQuery) []mirroring.Progress { return nil }
func (f *fakeMirrors) TakeBatches(string) [][]byte                         { return f.batches }
func (f *fakeMirrors) Cut() (*mirroring.Cut, error)                        { return f.cut, nil }

func wholeCut() *mirroring.Cut {
	cut := &mirroring.Cut{Time: noon}
	for _, name := range []string{"hidden", "described", "read"} {
		cut.Topics = append(cut.Topics, mirroring.CutTopic{Name: name, Partitions: []mirroring.CutPartition{
			{End: 9, States: []mirroring.State{{}, {Group: "hidden"}, {Group: "described"}}}}})
		cut.GroupSettings = append(cut.GroupSettings, mirroring.GroupSettings{Group: name, Values: map[string]string{"hidden": "setting"}})
		cut.Groups = append(cut.Groups, backup.Group{Name: name, Offsets: []backup.Offset{{Topic: "hidden"}, {Topic: "read"}}})
	}
	return cut
}

// withMirrors returns the leader of the quorum, for a client with some rights on the cluster.
func withMirrors(t *testing.T, rights ...kmsg.ACLOperation) (*harness, *fakeMirrors) {
	group := rule(kmsg.ACLOperationDescribe, "described")
	group.ResourceType = kmsg.ACLResourceTypeGroup
	records := []message.MetadataRecord{group, rule(kmsg.ACLOperationDescribe, "described"),
		rule(kmsg.ACLOperationRead, "read")}
	for _, op := range rights {
		r := rule(op, message.ClusterResource)
		r.ResourceType = kmsg.ACLResourceTypeCluster
		records = append(records, r)
	}
	f := &fakeMirrors{cut: wholeCut()}
	h := newHarness(t, cluster(map[string]int{"t": 2}, records...).WithLeader(me), guarded, func(o *Options) { o.Mirrors = f })
	h.reply = answering(&message.Results{Problems: []message.Problem{{}}})
	audited(h)
	return h, f
}

// askMirrors sends a query in a tagged field, and returns the reply's JSON.
func (h *harness) askMirrors(tag uint32, query, reply any) string {
	h.t.Helper()
	q := kmsg.NewPtrDescribeClusterRequest()
	body, _ := json.Marshal(query)
	q.UnknownTags.Set(tag, body)
	body, _ = protocol.Field(&call(h, q, kmsg.NewPtrDescribeClusterResponse(), 1).UnknownTags, tag)
	if err := json.Unmarshal(body, reply); err != nil {
		h.t.Fatal(err)
	}
	return string(body)
}

func (h *harness) mirrorStep(query any) (reply mirroring.Reply) {
	h.t.Helper()
	h.askMirrors(protocol.MirroringTag, query, &reply)
	return reply
}

func (h *harness) mirrorCode(query any) message.Code {
	h.t.Helper()
	if _, isStep := query.(mirroring.Query); isStep {
		return h.mirrorStep(query).Problem.Code
	}
	var reply protocol.MirrorReply
	h.askMirrors(protocol.MirrorTag, query, &reply)
	return message.Code(reply.Code)
}

var (
	statusQuery = protocol.MirrorQuery{Status: &protocol.MirrorStatusQuery{}}
	cutQuery    = mirroring.Query{Cut: &mirroring.CutQuery{}}
)

func TestTheRightsThatMirrorQueriesNeed(t *testing.T) {
	describing := []any{statusQuery, cutQuery}
	altering := []any{protocol.MirrorQuery{Job: &protocol.MirrorJob{DryRun: true}},
		protocol.MirrorQuery{Status: statusQuery.Status, Job: &protocol.MirrorJob{}},
		mirroring.Query{Set: &message.SetMirror{}}, mirroring.Query{Topics: &message.AlterMirrorTopics{}},
		mirroring.Query{CommitCut: &message.CommitMirrorCut{}},
		mirroring.Query{Progress: &mirroring.ProgressQuery{}}, mirroring.Query{Appends: []mirroring.Append{{}}},
		mirroring.Query{States: []mirroring.StateStep{{}}}}
	for right, allowed := range map[kmsg.ACLOperation]int{kmsg.ACLOperationAlterConfigs: 0, kmsg.ACLOperationDescribe: len(describing),
		kmsg.ACLOperationAlter: len(describing) + len(altering)} {
		for i, query := range slices.Concat(describing, altering) {
			h, f := withMirrors(t, right)
			want := message.OK
			if i >= allowed {
				want = message.ClusterAuthorizationFailed
				h.reply = nil // a request to the controller would stay without a response
			}
			if got := h.mirrorCode(query); got != want || want != message.OK && f.jobs+len(h.asks) > 0 {
				t.Errorf("with the right %v, query %d gets the code %d, want %d", right, i, got, want)
			}
		}
	}
	h, _ := withMirrors(t, kmsg.ACLOperationDescribe)
	h.reply = nil
	if h.mirrorStep(mirroring.Query{Cut: cutQuery.Cut, Set: &message.SetMirror{}}); len(h.asks) > 0 {
		t.Error("a query for a cut changes a mirror")
	}
}

func TestWhichMirrorQueriesAreRefused(t *testing.T) {
	h, _ := withMirrors(t, kmsg.ACLOperationAlter)
	for _, query := range []any{"text", protocol.MirrorQuery{}, mirroring.Query{}, mirroring.Query{Appends: []mirroring.Append{{Bytes: 1}}},
		mirroring.Query{Appends: []mirroring.Append{{Bytes: -1}}}} {
		if code := h.mirrorCode(query); code != message.InvalidRequest {
			t.Errorf("%+v gets the code %d", query, code)
		}
	}
	h.views[message.BrokerAt(me)] = h.image().WithLeader(2)
	if status, cut := h.mirrorCode(statusQuery), h.mirrorStep(cutQuery); status != message.NotController || cut.Problem.Code != status || cut.Leader != 2 {
		t.Errorf("another node than the leader replies %d and %+v", status, cut)
	}
}

func TestStatusAndCutHaveOnlyWhatTheClientMaySee(t *testing.T) {
	h, f := withMirrors(t, kmsg.ACLOperationDescribe)
	var status protocol.MirrorReply
	if text := h.askMirrors(protocol.MirrorTag, statusQuery, &status); strings.Contains(text, "hidden") || strings.Count(text, `"described"`) != 2 {
		t.Errorf("the status is %s", text)
	}
	var reply mirroring.Reply
	text := h.askMirrors(protocol.MirroringTag, cutQuery, &reply)
	if cut := reply.Cut; strings.Contains(text, "hidden") || len(cut.GroupSettings) != 1 ||
		len(cut.Topics) != 2 || len(cut.Topics[0].Partitions[0].States) != 0 || len(cut.Topics[1].Partitions[0].States) != 2 ||
		len(cut.Groups) != 1 || len(cut.Groups[0].Offsets) != 1 {
		t.Errorf("the cut is %s", text)
	}
	if !reflect.DeepEqual(f.cut, wholeCut()) {
		t.Errorf("the cut of other clients has become %+v", f.cut)
	}
	if again := h.mirrorStep(mirroring.Query{Cut: &mirroring.CutQuery{Known: noon}}); again.Cut != nil {
		t.Error("a known cut is sent again")
	}
}

func TestChangesOfMirrorsAreLoggedWithoutCredentials(t *testing.T) {
	h, _ := withMirrors(t, kmsg.ACLOperationAlter)
	source := map[string]string{"sasl.password": "hunter2"}
	job := protocol.MirrorQuery{Job: &protocol.MirrorJob{Op: protocol.MirrorCreate, Mirror: "m", Source: source,
		Definition: &protocol.MirrorDefinition{Source: source}}}
	h.mirrorCode(job)
	h.mirrorCode(job)
	acls := []message.ACL{rule(kmsg.ACLOperationWrite, "pay").ACL}
	h.mirrorStep(mirroring.Query{Set: &message.SetMirror{Mirror: message.Mirror{Name: "m", Version: 2,
		Definition: "hunter2", ACLs: acls}}})
	h.mirrorStep(mirroring.Query{Topics: &message.AlterMirrorTopics{Mirror: "m", Topics: []message.MirrorTopicChange{{Op: message.MirrorPromote, Name: "t"}}}})
	h.mirrorStep(mirroring.Query{Set: &message.SetMirror{Mirror: message.Mirror{Name: "m", Definition: "hunter2"}, Remove: true}})
	expectLogged(t, h, "store version 2 of the mirror m", "add the rule", "promote the copy", "delete the mirror m")
	if text := h.logged.String(); strings.Contains(text, "hunter2") || strings.Count(text, "begin to create the mirror m") != 1 {
		t.Errorf("the log is\n%s", text)
	}
}

// M1.
func TestEachAppendOfAMirrorIsCheckedAndLosesItsProducer(t *testing.T) {
	h, f := withMirrors(t, kmsg.ACLOperationAlter)
	good, damaged := batch(2, func(b *record.Builder) { b.ProducerID = 7 }), batch(2)
	damaged[len(damaged)-1]++
	f.batches = [][]byte{damaged, good}
	var asked []any
	h.reply = func(_ message.Address, ask any) any {
		asked = append(asked, ask)
		if _, deletes := ask.(*message.DeleteRecords); deletes {
			return &message.RecordsDeleted{}
		}
		return &message.Appended{BaseOffset: 2}
	}
	got := h.mirrorStep(mirroring.Query{Appends: []mirroring.Append{{Partition: at("t", 0), Bytes: len(damaged)},
		{Partition: at("t", 1), Bytes: len(good), LogStart: 1}, {Partition: at("t", 2)}}}).Appended
	if len(asked) != 2 || got[0].Problem.Code != message.InvalidRecord || got[1] != (mirroring.Appended{End: 2}) ||
		got[2].Problem.Code != message.NotLeaderOrFollower {
		t.Fatalf("the results are %+v after %+v", got, asked)
	}
	b, err := record.Check(asked[0].(*message.MirrorBatches).Batches)
	if deletion := asked[1].(*message.DeleteRecords); err != nil || b.ProducerID() != -1 || *deletion != (message.DeleteRecords{Offset: 1, OfMirror: true}) {
		t.Errorf("the partition gets %x and %+v: %v", b, deletion, err)
	}
}

func TestANewLeaderOfACopyKnowsItsLatestOffsetAtTheCut(t *testing.T) {
	for atCut, want := range map[bool]message.Code{true: message.OK, false: message.OffsetNotAvailable} {
		h, l := newHarness(t, cluster(map[string]int{"t": 1})), newLog(4, 5)
		l.epochs = [][2]int64{{epoch - 1, 9}}
		l.bounds.HighWatermark = 4
		l.bounds.AtCut = atCut
		h.views[address("t", 0)] = l
		p := call(h, listOf(0, -1), kmsg.NewPtrListOffsetsResponse(), 7).Topics[0].Partitions[0]
		if p.ErrorCode != int16(want) || atCut && p.Offset != 4 {
			t.Errorf("at the cut: %t, and the response has %+v", atCut, p)
		}
	}
}

func TestEachOffsetOfAConditionalCommitHasItsExpectedOne(t *testing.T) {
	q := commitRequest(groupIn(here, 0))
	q.UnknownTags.Set(protocol.ExpectedOffsetTag, nil)
	q.Topics[0].Partitions = []kmsg.OffsetCommitRequestTopicPartition{{Partition: 9}, {Partition: 0}, {Partition: 1}}
	protocol.SetExpectedOffset(&q.Topics[0].Partitions[0].UnknownTags, 5)
	protocol.SetExpectedOffset(&q.Topics[0].Partitions[2].UnknownTags, 0)
	var expected []int64
	h := coordinated(t, func(_ message.Address, ask any) any {
		expected = ask.(*message.CommitOffsets).Expected
		return &message.OffsetsCommitted{Codes: make([]message.Code, 2)}
	})
	if call(h, q, kmsg.NewPtrOffsetCommitResponse(), 9); !slices.Equal(expected, []int64{-1, 0}) {
		t.Errorf("the coordinator expects %v", expected)
	}
}
