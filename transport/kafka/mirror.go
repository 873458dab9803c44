package kafka

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// Mirrors is the part of a node that runs mirrors. Its methods do not block, and their results are
// not changed later.
type Mirrors interface {
	// Status returns that of a mirror, or of all for an empty name.
	Status(name string) []protocol.MirrorStatus
	// Job starts a job unless it runs, and returns its state.
	Job(*protocol.MirrorJob) protocol.MirrorJobState
	// Progress returns that of the partitions which the node copies.
	Progress(mirroring.ProgressQuery) []mirroring.Progress
	// TakeBatches returns the batches for each append of a query, once. They then belong to the
	// caller.
	TakeBatches(ticket string) [][]byte
	// Cut returns the last cut of this cluster, or nil, and why there is no newer one. The node takes
	// cuts for as long as it is asked for them.
	Cut() (*mirroring.Cut, error)
}

// mirrorJobBytesMax limits the JSON of a protocol.MirrorQuery.
const mirrorJobBytesMax = 2 << 20

// newMirrorReply must come before the work: clients wait for a status that is newer than its time.
func newMirrorReply(c stage.Context, q ownRequest) protocol.MirrorReply {
	return protocol.MirrorReply{Leader: int32(q.Image.Leader), Now: c.Now()}
}

func refuseMirrorQuery(c stage.Context, q ownRequest, p message.Problem) {
	reply := newMirrorReply(c, q)
	reply.Code = int16(p.Code)
	reply.Message = p.Message
	q.envelope.respondLarge(c, q.Request, reply)
}

func onMirrorStatus(q ownRequest, c stage.Context, query *protocol.MirrorQuery) {
	reply := newMirrorReply(c, q)
	reply.Mirrors = q.viewer().visibleMirrors(q.conn.opts.Mirrors.Status(query.Status.Name))
	q.envelope.respondLarge(c, q.Request, reply)
}

// onMirrorJob gets a job again and again while it runs. Only the query that starts it is audited.
func onMirrorJob(q ownRequest, c stage.Context, query *protocol.MirrorQuery) {
	reply := newMirrorReply(c, q)
	reply.Job = new(q.conn.opts.Mirrors.Job(query.Job))
	q.envelope.outcome = int16(message.DuplicateResource)
	if reply.Job.Started {
		q.envelope.outcome = int16(message.OK)
	}
	q.envelope.respondLarge(c, q.Request, reply)
}

// mirrorJobText returns a job for the audit log. It is empty for one that changes nothing.
func mirrorJobText(query any) string {
	job := query.(*protocol.MirrorQuery).Job
	if job.DryRun || job.Op == protocol.MirrorVerify {
		return ""
	}
	text := fmt.Sprintf("begin to %s the mirror %s", job.Op, job.Mirror)
	if len(job.Topics)+len(job.Groups) > 0 {
		text += fmt.Sprintf(": topics %q, groups %q", job.Topics, job.Groups)
	}
	return text
}
