package kafka

import (
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// ShareSessions counts the share sessions of all connections of a node.
type ShareSessions struct {
	count atomic.Int64
	most  int64
	// indexes serve the excerpts of all sessions, and are freed with the last.
	indexes batchIndexes
}

// NewShareSessions returns a count with the node's limit.
func NewShareSessions(l setting.Layers) *ShareSessions {
	return &ShareSessions{most: l.Number("group.share.max.share.sessions")}
}

// LimitMemory bounds the indexes of batches. It is called before the first session begins.
func (s *ShareSessions) LimitMemory(bytes int64) { s.indexes.limit = int(bytes) }

func (s *ShareSessions) acquire() bool {
	if s.count.Add(1) > s.most {
		s.release()
		return false
	}
	return true
}

func (s *ShareSessions) release() {
	if s.count.Add(-1) == 0 {
		s.indexes.dropUnused(time.Time{}, 0)
	}
}

// The epochs that open and close a share session (S85).
const (
	openingShareEpoch = 0
	closingShareEpoch = -1
)

const (
	// sharePartitionsMax is the most partitions that the sessions of one connection know.
	sharePartitionsMax = 10_000
	// shareWatchTimeout is how long one WatchShare waits. The partition is asked for records again
	// after it, which also shows the client any error.
	shareWatchTimeout = 5 * time.Second
	// shareWaitMin is the least time to which the wait of a fetch is shortened.
	shareWaitMin = 2 * time.Millisecond
)

// shareSession is a member's session at this node (KIP-932). It ends with its connection.
type shareSession struct {
	conn *connection
	key  message.ShareSession
	// epoch is that of the next request.
	epoch int32
	// partitions are in the order in which the next fetch asks them. Those that the client has
	// forgotten stay as long as it may have records of them.
	partitions []*sharePartition
	byID       map[message.PartitionID]*sharePartition
	// fetch is the request under way; nil if there is none.
	fetch *shareRequest
	// unacknowledged counts the records that the client has got and not given back, whether or not
	// their locks have expired. deliveredAt is when it got the last.
	unacknowledged int64
	deliveredAt    time.Time
	pace           sharePace
	offers         shareOffers
	// settings are the group's at image.
	settings setting.Share
	image    *image.Image
}

// sharePartition is a partition of a session.
type sharePartition struct {
	// named is the partition as the client names it, by the public id of its topic.
	named message.PartitionID
	// id is the partition as actors know it, once a check has found its topic.
	id message.PartitionID
	// fetched: the client wants its records.
	fetched bool
	// asked: its share actor may have locks or a watch of the session.
	asked bool
	// watch is the WatchShare without an answer; 0 if there is none. A fetch does not ask a partition
	// that has one.
	watch stage.RequestID
	// lastCode is the error that the client got last.
	lastCode message.Code
}

// shareSessionFor returns the session that a request opens or continues.
func (k *connection) shareSessionFor(c stage.Context, group, member string, epoch int32) (*shareSession, message.Code) {
	key := message.ShareSession{Group: group, Member: member, Connection: c.Self().Number}
	var s *shareSession
	if i := slices.IndexFunc(k.shareSessions, func(s *shareSession) bool { return s.key == key }); i >= 0 {
		s = k.shareSessions[i]
	}
	switch {
	case epoch == openingShareEpoch && s != nil: // the member keeps its records
		for _, p := range s.partitions {
			p.fetched = false
			s.detach(c, p)
		}
	case epoch == openingShareEpoch:
		if !k.opts.ShareSessions.acquire() {
			return nil, message.ShareSessionLimitReached
		}
		s = &shareSession{conn: k, key: key, byID: map[message.PartitionID]*sharePartition{}}
		k.shareSessions = append(k.shareSessions, s)
	case s == nil:
		return nil, message.ShareSessionNotFound
	case epoch != closingShareEpoch && epoch != s.epoch:
		return nil, message.InvalidShareSessionEpoch
	}
	s.epoch = epoch%math.MaxInt32 + 1
	return s, message.OK
}

// hasRoomFor reports whether the connection's sessions can know so many further partitions.
func (s *shareSession) hasRoomFor(added int) bool {
	for _, one := range s.conn.shareSessions {
		added += len(one.partitions)
	}
	return added <= sharePartitionsMax
}

// partition returns a partition of the session, a new one if it has none with the id.
func (s *shareSession) partition(id message.PartitionID) *sharePartition {
	p := s.byID[id]
	if p == nil {
		p = &sharePartition{named: id, id: id}
		s.byID[id] = p
		s.partitions = append(s.partitions, p)
	}
	return p
}

// dropForgotten drops the partitions that are not fetched, and of which the member has no records.
func (s *shareSession) dropForgotten(img *image.Image) {
	s.partitions = slices.DeleteFunc(s.partitions, func(p *sharePartition) bool {
		if p.fetched {
			return false
		}
		if _, at := img.Partition(p.id); p.asked && at != nil && at.IsLeader(s.conn.opts.Node) {
			return false
		}
		delete(s.byID, p.named)
		return true
	})
}

// moveBehind has the next fetch begin after a partition, so that all get their turn.
func (s *shareSession) moveBehind(p *sharePartition) {
	if i := slices.Index(s.partitions, p) + 1; i < len(s.partitions) {
		s.partitions = slices.Concat(s.partitions[i:], s.partitions[:i])
	}
}

func (s *shareSession) groupSettings(r *Request) *setting.Share {
	if s.image != r.Image {
		s.image = r.Image
		s.settings = r.Image.Share(s.key.Group, r.Layers())
	}
	return &s.settings
}

// countAcknowledged counts the records that batches give back. The batches may be invalid.
func (s *shareSession) countAcknowledged(batches []message.AckBatch) {
	for _, b := range batches {
		n := int64(len(b.Types))
		if n == 1 && b.Types[0] != message.AckRenew {
			n = b.Last - b.First + 1
		}
		for _, kind := range b.Types {
			if kind == message.AckRenew {
				n--
			}
		}
		s.unacknowledged -= min(max(n, 0), s.unacknowledged)
	}
}

// longestWait returns how long a fetch may wait for records. A client that fetches ahead, like
// franz-go, cannot acknowledge during that wait, although the next record of a key waits for just
// that. Its fetch therefore waits for only half as long as it has had its records.
func (s *shareSession) longestWait(r *Request, now time.Time, maxWait time.Duration) time.Duration {
	if s.unacknowledged == 0 || !s.groupSettings(r).Index.KeyOrder {
		return maxWait
	}
	return min(maxWait, max(now.Sub(s.deliveredAt)/2, shareWaitMin))
}

func (s *shareSession) actor(p *sharePartition) message.Address {
	return message.ShareAt(s.conn.opts.Node, p.id)
}

// watch has the session notified when a partition has records.
func (s *shareSession) watch(c stage.Context, p *sharePartition) {
	id := c.Ask(s.actor(p), &message.WatchShare{Session: s.key}, shareWatchTimeout)
	p.watch = id
	s.conn.onAnswer(id, answerFunc(func(c stage.Context, answer any) {
		if p.watch != id {
			return
		}
		p.watch = 0
		acquires := s.fetch != nil && p.fetched && s.fetch.partitionWoken(c, p)
		if !acquires && !s.offers.callMember(c, p, answer) {
			c.Send(s.actor(p), &message.UnwatchShare{Session: s.key})
		}
	}), 0)
}

// claimedWait returns how long a fetch may wait while a partition has claimed the member for a
// suspect; 0 if none has.
func (s *shareSession) claimedWait(c stage.Context) time.Duration {
	claims, _ := c.Published(message.SharesAt(s.conn.opts.Node)).(message.ShareClaims)
	if len(claims) == 0 {
		return 0
	}
	claim, _ := claims.Of(message.ShareMember{Group: s.key.Group, Member: s.key.Member}, c.Now())
	return claim.Wait
}

// allowSilence keeps an idle connection open for as long as its client may work on records.
func (s *shareSession) allowSilence(r *Request) {
	socket, ok := s.conn.clientConn.(*socket)
	if !ok {
		return
	}
	longest := time.Duration(0)
	if settings := s.groupSettings(r); s.unacknowledged > 0 {
		longest = max(settings.LockDuration, settings.KeepAlive)
	}
	socket.workTime.Store(int64(longest))
}

// detach leaves the session's records of a partition to the member, which may have forgotten them.
func (s *shareSession) detach(c stage.Context, p *sharePartition) {
	if p.asked {
		p.watch = 0
		c.Send(s.actor(p), &message.EndShareSession{Session: s.key, Detached: true})
	}
}

// end releases the session's slot, and its records unless the member may still work on them. lost
// is set if the connection has ended.
func (s *shareSession) end(c stage.Context, lost bool) {
	switch {
	case !lost:
		s.leave(c, message.EndShareSession{})
	case !s.conn.clientLeft:
		s.leave(c, message.EndShareSession{Detached: true})
	default:
		s.leave(c, message.EndShareSession{Lost: true})
	}
}

// leave ends the session at its partitions and its connection.
func (s *shareSession) leave(c stage.Context, how message.EndShareSession) {
	for i := 0; s.fetch != nil && i < len(s.fetch.results); i++ {
		if one := s.fetch.results[i]; one.records != nil { // the client has not got them
			c.Send(s.actor(one.partition), &message.ReturnRecords{Session: s.key, Ranges: one.records.Ranges})
		}
	}
	s.offers.sessionEnds(c)
	how.Session = s.key
	for _, p := range s.partitions {
		p.watch = 0
		if p.asked {
			c.Send(s.actor(p), &how)
		}
	}
	k := s.conn
	k.shareSessions = slices.DeleteFunc(k.shareSessions, func(other *shareSession) bool { return other == s })
	k.opts.ShareSessions.release()
}
