package kafka

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
	"github.com/troupe-broker/troupe/transport/kafka/session"
)

// Errors of a request about its fetch session (S37).
const (
	fetchSessionIDNotFound   message.Code = 70
	invalidFetchSessionEpoch message.Code = 71
	fetchSessionTopicIDError message.Code = 106
)

// Session epochs with a special meaning.
const (
	initialSessionEpoch = 0
	finalSessionEpoch   = -1 // and the request is outside of any session
)

// readFetch decodes a request into the connection's session. A client has one session at most. A
// request outside of a session uses the same partitions, which then count for that request only.
func (k *connection) readFetch(c stage.Context, r *Request) (*fetch, message.Code) {
	d := reader{r.Body, r.flexible()}
	rd := &k.fetchState
	if rd.session == nil {
		rd.session = session.New()
	}
	rd.fetches++
	f := &fetch{r: r, image: r.Image, session: rd.session, number: rd.fetches, examined: rd.examined[:0]}
	if r.Version <= 14 {
		d.int32() // the replica id: every request here reads as a client does (L16)
	}
	f.maxWait = time.Duration(d.int32()) * time.Millisecond
	minBytes, maxBytes := int(d.int32()), math.MaxInt
	if r.Version >= 3 {
		maxBytes = int(d.int32())
	}
	f.maxBytes = max(min(maxBytes, k.resolveSettings(r.Image).parsed.fetchBytesMax, k.fetchQuotaBytes(r)), 0)
	f.minBytes = min(minBytes, f.maxBytes) // otherwise it could never be reached (S32)
	isolation := readCommitted
	if !f.wantsMessageSets() {
		isolation = d.int8()
	}
	f.readCommitted = isolation == readCommitted
	f.unknownIsolation = isolation != readCommitted && isolation != readUncommitted
	id, epoch := int32(0), int32(finalSessionEpoch)
	if r.Version >= 7 {
		id, epoch = d.int32(), d.int32()
	}
	f.fullResponse = epoch == initialSessionEpoch || epoch == finalSessionEpoch
	if f.fullResponse {
		f.isUnkept = !k.replaceSession(c, r, &d, epoch)
	} else if code := k.continueSession(c, r, &d, id, epoch); code != message.OK {
		return f, code
	}
	f.cause = usage.FetchWithoutRack
	if r.Version >= followerFetchVersion {
		rack := d.text()
		f.isProbe = string(rack) == vitals.ProbeRack && r.mayCluster(kmsg.ACLOperationDescribe)
		f.hold = cut.ParseHeldRack(rack)
		if f.hold != nil || string(rack) == cut.BackupRack { // such a rack is no place
			// Any client can name it, but only one with a backup's right spares the topic's team.
			f.isBackup = r.viewer().may(kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, message.ClusterResource)
			return f, message.OK
		}
		f.cause = fetchCause(r.Image.Broker(r.Node()), rack)
		if k.resolveSettings(r.Image).parsed.fetchFromClosest {
			f.rack = string(rack)
		}
	}
	return f, message.OK
}

// replaceSession reads a request that names all its partitions, and reports whether they are kept.
func (k *connection) replaceSession(c stage.Context, r *Request, d *reader, epoch int32) bool {
	s := k.fetchState.session
	if s.ID != 0 {
		k.opts.Sessions.release(s.ID)
		s.ID = 0
	}
	s.ByID = r.Version >= 13
	s.BeginFull()
	readWants(r, d, s)
	s.EndFull()
	if r.Version >= 7 {
		readForgotten(d, s.ByID, func([]byte, message.TopicID, int32) {})
	}
	isKept := k.fetchState.keepPartitions(k.opts.Sessions)
	if isKept && epoch == initialSessionEpoch {
		s.ID = k.opts.Sessions.acquire(c, s.Len())
		s.Epoch = 1
	}
	return isKept
}

// continueSession reads a request that names only what has changed.
func (k *connection) continueSession(c stage.Context, r *Request, d *reader, id, epoch int32) message.Code {
	s := k.fetchState.session
	switch {
	case s.ID == 0 || s.ID != id:
		return fetchSessionIDNotFound
	case s.Epoch != epoch:
		return invalidFetchSessionEpoch
	case s.ByID != (r.Version >= 13):
		return fetchSessionTopicIDError
	}
	readWants(r, d, s)
	readForgotten(d, s.ByID, s.Forget)
	if !k.fetchState.keepPartitions(k.opts.Sessions) {
		k.fetchState.dropPartitions(k.opts.Sessions)
		return fetchSessionIDNotFound // as after an eviction
	}
	s.NextEpoch()
	k.opts.Sessions.touch(c.Now(), s.ID, s.Len())
	return message.OK
}

// readForgotten reads the partitions that leave the session.
func readForgotten(d *reader, byID bool, forget func(name []byte, topic message.TopicID, index int32)) {
	for n := d.length(); n > 0; n-- {
		name, topic := readTopicName(d, byID)
		for m := d.length(); m > 0; m-- {
			forget(name, topic, d.int32())
		}
		d.skipTags()
	}
}

func readTopicName(d *reader, byID bool) (name []byte, id message.TopicID) {
	if byID {
		return nil, d.uuid()
	}
	return d.text(), id
}

// readWants reads the topics of a request.
func readWants(r *Request, d *reader, s *session.Session) {
	for n := d.length(); n > 0; n-- {
		name, id := readTopicName(d, s.ByID)
		for m := d.length(); m > 0; m-- {
			index, want := readWant(d, r.Version)
			s.Set(name, id, index, want)
		}
		d.skipTags()
	}
}

func readWant(d *reader, version int16) (index int32, w session.Want) {
	w.LeaderEpoch = -1
	w.LastFetchedEpoch = -1
	index = d.int32()
	if version >= 9 {
		w.LeaderEpoch = d.int32()
	}
	w.Offset = d.int64()
	if version >= 12 {
		w.LastFetchedEpoch = d.int32()
	}
	if version >= 5 {
		d.int64() // the log start offset, which only followers send
	}
	w.MaxBytes = max(d.int32(), 0)
	d.skipTags()
	return index, w
}
