package metadata

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// mirrorCluster has the mirror "m".
type mirrorCluster struct{ streamCluster }

func firstVersion(name string) message.Mirror {
	return message.Mirror{Name: name, ID: message.TopicID{1}, Version: 1, SourceCluster: "source"}
}

func newMirrorCluster(t *testing.T, hasCuts bool) mirrorCluster {
	c, m := mirrorCluster{newStreamCluster(t)}, firstVersion("m")
	m.HasCuts = hasCuts
	c.decide(message.OK, &message.SetMirror{Mirror: m})
	return c
}

// decide checks the result of a request with one item. A refusal must change nothing, and a
// snapshot must have every change.
func (c mirrorCluster) decide(want message.Code, request any) {
	c.t.Helper()
	before := c.image
	if p := c.ask(request).(*message.Results).Problems[0]; p.Code != want || want != message.OK && c.image != before {
		c.t.Fatalf("got %+v, want code %d and no change with a refusal", p, want)
	}
	records, err := message.DecodeMetadata(message.EncodeMetadata(c.image.Records()))
	if err != nil {
		c.t.Fatal(err)
	}
	copied, _, err := image.Empty().Apply(1, records...)
	if err != nil || !reflect.DeepEqual(copied.Mirror("m"), c.image.Mirror("m")) {
		c.t.Fatalf("a snapshot changes the mirror: %v", err)
	}
	for topic := range c.image.Topics() {
		other := copied.Topic(topic.Name)
		for i, p := range topic.Partitions {
			if !reflect.DeepEqual(other.Mirror, topic.Mirror) || !reflect.DeepEqual(other.Partitions[i].Mirror, p.Mirror) {
				c.t.Fatalf("a snapshot changes the topic %s", topic.Name)
			}
		}
	}
}

// update asks for the next version of the mirror.
func (c mirrorCluster) update(want message.Code, change func(*message.SetMirror)) {
	c.t.Helper()
	q := &message.SetMirror{Mirror: c.image.Mirror("m").Mirror}
	q.Mirror.Version++
	change(q)
	c.decide(want, q)
}

func toState(s message.MirrorState) func(*message.SetMirror) {
	return func(q *message.SetMirror) { q.Mirror.State = s }
}

// cut returns the next cut, with the ends of a topic's partitions.
func (c mirrorCluster) cut(name string, ends ...int64) *message.CommitMirrorCut {
	m, topic := c.image.Mirror("m"), c.image.Topic(name)
	q := &message.CommitMirrorCut{Mirror: "m", MirrorID: m.ID, Cut: message.MirrorCut{Sequence: m.Cut.Sequence + 1, Offsets: "offsets"}}
	for i, end := range ends {
		q.Partitions = append(q.Partitions, message.CutPartition{Partition: topic.PartitionID(int32(i)), Stable: end, End: end,
			RewindEpoch: topic.Partitions[i].Mirror.Rewind.LeaderEpoch})
	}
	return q
}

func TestWhichChangesOfAMirrorAreRefused(t *testing.T) {
	c := newMirrorCluster(t, false)
	c.alter(message.OK, c.change(message.MirrorCreate, "t", 0))
	for want, changes := range map[message.Code][]func(*message.SetMirror){
		message.DuplicateResource: {func(q *message.SetMirror) { q.Mirror.ID = message.TopicID{2} }},
		message.InvalidUpdateVersion: {
			func(q *message.SetMirror) { q.Mirror.Version-- },
			func(q *message.SetMirror) { q.Mirror.Version++ },
			func(q *message.SetMirror) { q.Mirror.Name = "deleted" },
			toState(message.MirrorPromoted),
		},
		message.InvalidRequest: {
			func(q *message.SetMirror) { q.Mirror = firstVersion("a/b") },
			func(q *message.SetMirror) { q.Mirror.Definition = strings.Repeat("x", mirrorDefinitionMax+1) },
			func(q *message.SetMirror) { q.Mirror.SourceCluster = c.image.Cluster },
			func(q *message.SetMirror) { q.Mirror.HasCuts = true },
			func(q *message.SetMirror) { q.Mirror.ACLs = []message.ACL{{}} },
			toState(9),
		},
	} {
		for _, change := range changes {
			c.update(want, change)
		}
	}
	c.update(message.OK, toState(message.MirrorPaused))
	c.update(message.OK, toState(message.MirrorFailedOver))
	c.update(message.PolicyViolation, toState(message.MirrorRunning))
	for i := 1; i < mirrorsMax; i++ {
		c.decide(message.OK, &message.SetMirror{Mirror: firstVersion(fmt.Sprint(i))})
	}
	c.decide(message.PolicyViolation, &message.SetMirror{Mirror: firstVersion("last")})
	c.update(message.OK, func(*message.SetMirror) {})
}

func TestDeletingAMirrorKeepsWhatIsPromoted(t *testing.T) {
	c := newMirrorCluster(t, true)
	c.alter(message.OK, c.change(message.MirrorCreate, "copy", 0))
	c.alter(message.OK, c.change(message.MirrorCreate, "promoted", 0))
	c.alter(message.OK, c.change(message.MirrorPromote, "promoted", 0))
	late := c.cut("copy", 1)
	c.update(message.PolicyViolation, func(q *message.SetMirror) { q.Remove = true })
	c.update(message.OK, func(q *message.SetMirror) { *q = message.SetMirror{Mirror: q.Mirror, Remove: true, WithTopics: true} })
	kept := c.image.Topic("promoted")
	if c.image.Mirror("m") != nil || c.image.Topic("copy") != nil || kept.Mirror != nil || kept.Partitions[0].Mirror.Rewind.Cause != message.RewindToCut {
		t.Errorf("afterwards the promoted topic is %+v", kept)
	}
	again := firstVersion("m")
	again.ID = message.TopicID{2}
	c.decide(message.OK, &message.SetMirror{Mirror: again})
	c.decide(message.ResourceNotFound, late)
	c.alter(message.ResourceNotFound, c.change(message.MirrorCreate, "copy", 0))
}

func TestACLsAreFollowedByDifference(t *testing.T) {
	c := newMirrorCluster(t, false)
	acl := func(name string) message.ACL {
		return message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: name, Principal: "User:a",
			Host: "*", Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeAllow}
	}
	// follow gives the source the ACLs with some letters as names, and checks those here.
	follow := func(source, want string) {
		t.Helper()
		c.update(message.OK, func(q *message.SetMirror) {
			q.Mirror.ACLs = nil
			for _, name := range strings.Split(source, "") {
				q.Mirror.ACLs = append(q.Mirror.ACLs, acl(name))
			}
			q.Mirror.ACLs = append(q.Mirror.ACLs, acl("")) // an invalid one holds nothing up
		})
		for _, name := range strings.Split("abco", "") {
			if has := c.image.HasACL(new(acl(name))); has != strings.Contains(want, name) {
				t.Errorf("with %q at the source, %s is here: %t", source, name, has)
			}
		}
	}
	c.image, _, _ = c.image.Apply(c.image.Index+1, &message.ACLRecord{ACL: acl("o")})
	follow("ab", "abo")
	c.image, _, _ = c.image.Apply(c.image.Index+1, &message.ACLRecord{ACL: acl("a"), Gone: true})
	follow("abco", "bco")
	follow("c", "c") // also one that was here first is revoked
	follow("aco", "aco")
	c.update(message.OK, func(q *message.SetMirror) { q.Remove = true })
	if c.image.ACLCount() != 3 {
		t.Errorf("%d ACLs outlast the mirror", c.image.ACLCount())
	}
}

// M7.
func TestACutMovesAllPartitionsOrNone(t *testing.T) {
	c := newMirrorCluster(t, true)
	c.alter(message.OK, c.change(message.MirrorCreate, "t", 9, 9))
	first := c.cut("t", 4, 5)
	c.decide(message.OK, first)
	c.decide(message.InvalidUpdateVersion, first)
	for _, change := range []func(*message.CutPartition){
		func(p *message.CutPartition) { *p = c.cut("t", 4, 4).Partitions[1] },
		func(p *message.CutPartition) { p.Stable = p.End + 1 },
		func(p *message.CutPartition) { p.Start = -1 },
		func(p *message.CutPartition) { p.Partition.Index = 2 },
		func(p *message.CutPartition) { p.RewindEpoch++ },
	} {
		q := c.cut("t", 8, 8)
		change(&q.Partitions[1])
		c.decide(message.InvalidUpdateVersion, q)
	}
	c.update(message.OK, toState(message.MirrorPaused))
	if cut := c.image.Mirror("m").Cut; cut != first.Cut {
		t.Errorf("a change of the mirror leaves the cut %+v", cut)
	}

	late := c.cut("t", 8, 8)
	c.update(message.OK, toState(message.MirrorFailedOver))
	c.decide(message.PolicyViolation, late)
	c.alter(message.PolicyViolation, c.change(message.MirrorCreate, "later", 0))
	c.alter(message.PolicyViolation, c.change(message.MirrorStartOver, "t", 0))
	c.alter(message.OK, c.change(message.MirrorPromote, "t", 9, 9))
	for i, p := range c.image.Topic("t").Partitions {
		end := int64(4 + i)
		c.wantPartition("t", i, message.MirroredPartition{Stable: end, End: end, PromotedEpoch: p.LeaderEpoch,
			Rewind: message.Rewind{Cause: message.RewindToCut, LeaderEpoch: p.LeaderEpoch, To: end}})
	}
}

func TestACutIsRefusedAfterAPromotionOrARewind(t *testing.T) {
	for _, op := range []message.MirrorTopicOp{message.MirrorPromote, message.MirrorStartOver} {
		c := newMirrorCluster(t, true)
		c.alter(message.OK, c.change(message.MirrorCreate, "t", 9))
		late := c.cut("t", 8)
		c.alter(message.OK, c.change(op, "t", 0))
		c.decide(message.InvalidUpdateVersion, late)
	}
}
