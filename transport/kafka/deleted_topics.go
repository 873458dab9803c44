package kafka

import (
	"fmt"
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/ids"
	"github.com/troupe-broker/troupe/persistence/logview"
)

const (
	deletedQueryBytesMax = 16 << 10
	// deletedQueryTimeout is how long such a query waits for the controller.
	deletedQueryTimeout = 8 * time.Second
)

func refuseDeletedQuery(c stage.Context, q ownRequest, p message.Problem) {
	q.envelope.respondLarge(c, q.Request, protocol.DeletedReply{Code: int16(p.Code), Message: p.Message})
}

// listedTopics returns the topics for a request that asks for all, with the deleted ones on demand.
func listedTopics(img *image.Image, tags *kmsg.Tags) iter.Seq[*image.Topic] {
	if _, withDeleted := protocol.Field(tags, protocol.WithDeletedTag); withDeleted {
		return img.StoredTopics()
	}
	return img.Topics()
}

// deletedSettings returns the settings that decide how many replicas a deleted topic needs; nil if
// the client may not describe them.
func deletedSettings(r *Request, t *image.Topic) map[string]string {
	if !r.viewer().may(kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeTopic, t.Deletion().Name) {
		return nil
	}
	least := r.Image.MinInSync(t, strictestPartition(t), r.Layers())
	return map[string]string{"min.insync.replicas": fmt.Sprint(least.Replicas),
		setting.MinInsyncRacks: fmt.Sprint(least.Racks)}
}

// maySeeStored reports whether the client may describe a topic, by its last name if it is deleted.
func maySeeStored(r *Request, t *image.Topic) bool {
	name, _, _ := protocol.SplitAlias(t.Name)
	return r.maySee(kmsg.ACLResourceTypeTopic, name)
}

func isSelected(r *Request, filter *protocol.DeletedFilter, t *image.Topic) bool {
	return (filter.Name == "" || filter.Name == t.Deletion().Name) && maySeeStored(r, t)
}

// refuseIfIsolated sends the client to another node if this one cannot reach the controller.
func refuseIfIsolated(c stage.Context, q ownRequest) (isRefused bool) {
	q.needsQuorum = true
	isRefused = q.Image.Isolated(c.Now())
	if isRefused {
		refuseDeletedQuery(c, q, q.conn.referrer.refuseChange(c, q.Request, "Try another node."))
	}
	return isRefused
}

// withCurrentImage calls then once the request's image has every deletion that was acknowledged.
func withCurrentImage(c stage.Context, q ownRequest, then func(stage.Context)) {
	if refuseIfIsolated(c, q) {
		return
	}
	q.Ask(c, message.ControllerAt(q.Node()), &message.ReadBarrier{}, deletedQueryTimeout,
		func(c stage.Context, answer any) {
			switch answer.(type) {
			case *message.ReadBarrierReached:
				q.Image = q.conn.latestImage(c, q.Image)
				then(c)
			case *isolated:
				refuseDeletedQuery(c, q, q.conn.referrer.refuseChange(c, q.Request, "Try another node."))
			default:
				refuseDeletedQuery(c, q, message.Problem{Code: message.RequestTimedOut, Message: noQuorum})
			}
		})
}

func onDeletedRetention(q ownRequest, c stage.Context, _ *protocol.DeletedQuery) {
	reply := protocol.DeletedReply{RetentionMillis: q.Layers().Millis(setting.DeletedTopicRetention).Milliseconds()}
	q.envelope.respondLarge(c, q.Request, reply)
}

func onListDeleted(q ownRequest, c stage.Context, query *protocol.DeletedQuery) {
	withCurrentImage(c, q, func(c stage.Context) {
		var reply protocol.DeletedReply
		retention := q.Layers().Millis(setting.DeletedTopicRetention)
		showsClients := q.mayCluster(kmsg.ACLOperationDescribe)
		for t := range q.Image.DeletedTopics() {
			if !isSelected(q.Request, query.List, t) {
				continue
			}
			d := t.Deletion()
			listed := protocol.DeletedTopic{Name: d.Name, ID: t.PublicID().String(),
				DeletedAt: time.UnixMilli(d.Millis).UTC(), Left: max(retention-q.Image.DeletedFor(t), 0)}
			listed.Alias = t.Name
			listed.Settings = deletedSettings(q.Request, t)
			listed.IsBucket = setting.IsBucket(d.Name, q.Image.Config(message.ResourceTopic, t.Name)["nats.subjects"])
			if config := q.Image.TopicConfig(t, q.Layers()); config.CleanupCompact {
				listed.TombstoneMillis = config.DeleteRetentionMillis
			}
			if showsClients {
				listed.DeletedBy = d.By
			}
			for i := range t.Partitions {
				listed.Leaders = append(listed.Leaders, int32(t.Partitions[i].Leader))
			}
			reply.Topics = append(reply.Topics, listed)
		}
		q.envelope.respondLarge(c, q.Request, reply)
	})
}

func onMeasureDeleted(q ownRequest, c stage.Context, query *protocol.DeletedQuery) {
	withCurrentImage(c, q, func(c stage.Context) {
		var reply protocol.DeletedReply
		all := newFanIn(func(c stage.Context) { q.envelope.respondLarge(c, q.Request, reply) })
		for t := range q.Image.DeletedTopics() {
			if !isSelected(q.Request, query.Measure, t) {
				continue
			}
			for i := range int32(len(t.Partitions)) {
				if !t.Partitions[i].IsLeader(q.Node()) {
					continue
				}
				all.pending++
				measureDeleted(c, q.Request, t.PartitionID(i), query.Measure.Since,
					func(c stage.Context, measured ...protocol.DeletedLog) {
						reply.Logs = append(reply.Logs, measured...)
						all.arrived(c)
					})
			}
		}
		all.allAsked(c)
	})
}

// measureDeleted calls then with the numbers of a partition, or with none after an error.
func measureDeleted(c stage.Context, r *Request, id message.PartitionID, since int64,
	then func(stage.Context, ...protocol.DeletedLog)) {
	r.view(c, id, func(c stage.Context, view logview.View, code message.Code) {
		if code != message.OK {
			then(c)
			return
		}
		b := view.Bounds()
		l := protocol.DeletedLog{ID: r.Image.PublicID(id.Topic).String(), Start: b.Start(), End: b.LogEnd,
			FirstSince: b.Start(), Bytes: max(view.Bytes(), b.Tier.OrZero().Bytes)}
		if since <= 0 {
			then(c, l)
			return
		}
		found := kmsg.NewListOffsetsResponseTopicPartition()
		search := newFanIn(func(c stage.Context) {
			l.FirstSince = found.Offset
			if found.Offset < 0 {
				l.FirstSince = l.End
			}
			if found.ErrorCode != 0 {
				then(c)
				return
			}
			then(c, l)
		})
		search.pending++
		searchTiers(c, r, id, view, since, b.LogEnd, true, &found, search)
		search.allAsked(c)
	})
}

func onUndelete(q ownRequest, c stage.Context, query *protocol.DeletedQuery) {
	u := query.Undelete
	id, ok := ids.ParseTopicID(u.ID)
	if !ok {
		text := fmt.Sprintf("%.64q is no topic ID.", u.ID)
		refuseDeletedQuery(c, q, message.Problem{Code: message.InvalidRequest, Message: text})
		return
	}
	if refuseIfIsolated(c, q) {
		return
	}
	ask := &message.UndeleteTopic{TopicRef: message.TopicRef{ID: id, Name: u.Name}, SkipRules: u.SkipRules,
		ValidateOnly: u.DryRun}
	for name, value := range image.Overrides(u.Settings).All() {
		ask.Configs = append(ask.Configs, message.ConfigEntry{Name: name, Value: &value})
	}
	deleted, namesake := q.Image.StoredTopicByAnyID(id), q.Image.Topic(u.Name)
	if deleted == nil || namesake == nil || !deleted.IsDeleted() || !q.Image.IsSuccessor(namesake, deleted) ||
		q.Image.Level() < message.Level8 {
		askToUndelete(c, q, ask)
		return
	}
	// Consumers create topics too. One that gets a record meanwhile is kept like any deleted topic.
	findWritten(c, q.Request, []*image.Topic{namesake}, func(c stage.Context, written string) {
		if written == "" {
			ask.Replaces = namesake.ID
		}
		askToUndelete(c, q, ask)
	})
}

func askToUndelete(c stage.Context, q ownRequest, ask *message.UndeleteTopic) {
	askController(c, q.Request, ask, deletedQueryTimeout,
		func(c stage.Context, m *message.TopicUndeleted, p message.Problem) {
			if p.Code == message.OK {
				p = m.Problem
			}
			q.envelope.respondLarge(c, q.Request, protocol.DeletedReply{Code: int16(p.Code), Message: p.Message,
				Warnings: m.Warnings, RetentionMillis: m.RetentionMillis, RetentionBytes: m.RetentionBytes})
		})
}
