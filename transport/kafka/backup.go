package kafka

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

// backupStepTimeout is how long the metadata quorum or a coordinator may take for a query.
const backupStepTimeout = 5 * time.Second

// backupQuery is a DescribeCluster that has a cut.Query.
type backupQuery struct {
	*Request
	envelope *envelope
}

func refuseBackup(c stage.Context, q ownRequest, p message.Problem) {
	backupQuery(q).reply(c, cut.Reply{Problem: p})
}

func (q backupQuery) reply(c stage.Context, reply cut.Reply) {
	q.envelope.respond(c, q.Request, encodeBackupReply(reply))
}

func (q backupQuery) refuse(c stage.Context, code message.Code, text string) {
	q.reply(c, cut.Reply{Problem: message.Problem{Code: code, Message: text}})
}

func encodeBackupReply(reply cut.Reply) []byte {
	encoded, err := json.Marshal(reply)
	if err != nil {
		encoded, _ = json.Marshal(cut.Reply{Problem: message.Problem{Code: message.UnknownServerError, Message: err.Error()}})
	}
	return encoded
}

func (q backupQuery) metadata(c stage.Context, _ *cut.Query) {
	q.Ask(c, message.ControllerAt(q.Node()), &message.ReadBarrier{}, backupStepTimeout, func(c stage.Context, answer any) {
		if _, reached := answer.(*message.ReadBarrierReached); !reached {
			q.refuse(c, message.RequestTimedOut, "The metadata quorum does not answer.")
			return
		}
		q.Image = q.conn.latestImage(c, q.Image)
		img := q.Image
		alter := access.Action{Operation: kmsg.ACLOperationAlter, Type: kmsg.ACLResourceTypeCluster, Name: message.ClusterResource}
		for credential := range img.Credentials() {
			if code := q.checkActsFor("User:"+credential.User, alter); code != message.OK {
				q.refuse(c, code, "A backup has the password hashes of super users, so only a super user may make one.")
				return
			}
		}
		layers := q.Layers()
		q.Offload(c, time.Millisecond, func() any { return encodeBackupReply(cut.Reply{Metadata: cut.MetadataOf(img, layers)}) },
			func(c stage.Context, encoded any) { q.envelope.respond(c, q.Request, encoded.([]byte)) })
	})
}

func (q backupQuery) bounds(c stage.Context, query *cut.Query) {
	wanted, token := query.Bounds, query.Cut
	var reply cut.Reply
	g := newFanIn(func(c stage.Context) { q.reply(c, reply) })
	for t := range q.Image.Topics() {
		if cut.StageOf(t.Name) != wanted {
			continue
		}
		for index := range int32(len(t.Partitions)) {
			g.pending++
			q.askLeader(c, t, index, &message.HoldLog{Token: token, Step: message.HoldCut}, func(c stage.Context, view logview.View, held bool) {
				if id := t.PartitionID(index); view != nil && q.latestOffsetKnown(c, id, view) {
					b := view.Bounds()
					reply.Bounds = append(reply.Bounds, cut.Bounds{Partition: id.String(), LeaderEpoch: b.LeaderEpoch, Start: b.Start(),
						Stable: b.LastStableOffset, End: b.HighWatermark, Sealed: b.SealedEnd, Purged: b.PurgedBelow, Held: held})
				}
				g.arrived(c)
			})
		}
	}
	g.allAsked(c)
}

// askLeader sends a step of a hold to a partition, unless it has no token. then gets the hold's
// view, or else one from before the step; nil if this node does not lead the partition.
func (q backupQuery) askLeader(c stage.Context, t *image.Topic, index int32, m *message.HoldLog,
	then func(c stage.Context, view logview.View, held bool)) {
	q.leaderView(c, t.Name, index, -1, func(c stage.Context, view logview.View, code message.Code) {
		switch {
		case code != message.OK:
			then(c, nil, false)
		case m.Token == 0:
			then(c, view, false)
		default:
			q.Ask(c, message.PartitionAt(q.Node(), t.PartitionID(index)), m, backupStepTimeout, func(c stage.Context, answer any) {
				if held := heldView(answer); held != nil {
					then(c, held, true)
					return
				}
				then(c, view, false)
			})
		}
	})
}

// heldView returns the view in the answer to a message.HoldLog, or nil.
func heldView(answer any) logview.View {
	if m, ok := answer.(*message.LogHeld); ok {
		return m.View
	}
	return nil
}

func (q backupQuery) hold(c stage.Context, query *cut.Query) {
	h := query.Hold
	g := newFanIn(func(c stage.Context) { q.reply(c, cut.Reply{}) })
	for _, name := range slices.Sorted(maps.Keys(h.Partitions)) {
		t := q.Image.Topic(name)
		if t == nil {
			continue
		}
		for _, index := range h.Partitions[name] {
			g.pending++
			q.askLeader(c, t, index, &message.HoldLog{Token: h.Token, Step: h.Step}, func(c stage.Context, _ logview.View, _ bool) { g.arrived(c) })
		}
	}
	g.allAsked(c)
}

// readHeld serves a fetch of one partition from the view of a backup's hold.
func (f *fetch) readHeld(c stage.Context) {
	f.maxWait = 0 // the view never changes
	for p := range f.session.Queue {
		f.updateMetadata(c, p)
		if f.session.Len() > 1 || p.Metadata.Code != message.OK {
			break
		}
		f.r.Ask(c, message.PartitionAt(f.r.Node(), p.Metadata.ID), f.hold, backupStepTimeout, func(c stage.Context, answer any) {
			f.heldView = heldView(answer)
			f.readQueued(c)
		})
		return
	}
	f.readQueued(c)
}

func (q backupQuery) pause(c stage.Context, query *cut.Query) {
	askTxnCoordinators(c, q, &message.PauseCommits{Token: query.Pause.Token, For: query.Pause.For},
		func(m *message.CommitsPaused) (int32, bool) { return m.LeaderEpoch, m.Drained })
}

func (q backupQuery) resume(c stage.Context, query *cut.Query) {
	askTxnCoordinators(c, q, &message.ResumeCommits{Token: query.Resume},
		func(m *message.CommitsResumed) (int32, bool) { return m.LeaderEpoch, m.Unbroken })
}

// askTxnCoordinators replies with the transaction coordinators of this node that grant a request.
func askTxnCoordinators[A any](c stage.Context, q backupQuery, ask any, granted func(*A) (leaderEpoch int32, ok bool)) {
	var reply cut.Reply
	g := newFanIn(func(c stage.Context) { q.reply(c, reply) })
	for _, at := range q.localCoordinators(txnTopic) {
		g.pending++
		askCoordinator(c, q.Request, at, ask, backupStepTimeout, message.CoordinatorNotAvailable,
			func(c stage.Context, answer *A, _ message.Code) {
				if epoch, ok := granted(answer); ok {
					reply.Coordinators = append(reply.Coordinators, cut.Coordinator{Partition: at.Partition.Index, LeaderEpoch: epoch})
				}
				g.arrived(c)
			})
	}
	g.allAsked(c)
}
