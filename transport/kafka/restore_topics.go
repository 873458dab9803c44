package kafka

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// BackupTiers reads a backup in the node's object store, and returns the tiers of its topics by
// name. It blocks. The error wraps logview.ErrNoObject if the store has no such backup.
type BackupTiers func(backup string) (map[string][]logview.Tier, error)

// catalogCost is the expected duration of reading a backup's catalog.
const catalogCost = 20 * time.Millisecond

// readBackup calls then with the tiers of a backup, which are nil if the node's store does not have
// it or if it is not needed. It refuses the query if the store fails.
func (q restoreQuery) readBackup(c stage.Context, backup string, needed bool, then func(c stage.Context, tiers map[string][]logview.Tier)) {
	read := q.conn.opts.BackupTiers
	if read == nil || !needed {
		then(c, nil)
		return
	}
	type result struct {
		tiers map[string][]logview.Tier
		err   error
	}
	q.Offload(c, catalogCost, func() any {
		tiers, err := read(backup)
		return result{tiers, err}
	}, func(c stage.Context, done any) {
		if r := done.(result); r.err != nil && !errors.Is(r.err, logview.ErrNoObject) {
			q.refuse(c, message.KafkaStorageError, "The node cannot read the backup in its object store: %s", r.err)
		} else {
			then(c, r.tiers)
		}
	})
}

func (q restoreQuery) status(c stage.Context, s *restoring.Status) {
	q.readBackup(c, s.Backup, s.Backup != "", func(c stage.Context, tiers map[string][]logview.Tier) {
		cluster := &restoring.Cluster{HasStore: q.Layers().Text(setting.RemoteURL) != "", HasBackup: tiers != nil,
			Topics: map[string]restoring.Existing{}}
		for b := range q.Image.Brokers() {
			if q.Image.Active(b.ID) && !q.Image.Cordoned(b.ID) {
				cluster.Nodes++
			}
		}
		visible := q.visibleTopics()
		for t := range q.Image.Topics() {
			if !t.Internal && (t.RestoredFrom != "" || visible(t.Name)) {
				cluster.Topics[t.Name] = restoring.Existing{Source: t.RestoredFrom, Restoring: t.Restoring}
			}
		}
		q.reply(c, restoring.Reply{Cluster: cluster})
	})
}

func (q restoreQuery) begin(c stage.Context, all *restoring.Topics) {
	for _, t := range all.Topics {
		if code := q.checkRestores(c, t); code != message.OK {
			q.refuse(c, code, "Restoring %q needs the right to create it, and to read the topic whose objects it takes over.", t.Name)
			return
		}
	}
	q.withRestoredTopics(c, all, func(c stage.Context, topics []message.RestoredTopic) {
		q.decideTopics(c, &message.BeginRestore{Topics: topics, NextProducerID: all.NextProducerID, ValidateOnly: all.ValidateOnly}, len(topics))
	})
}

func (q restoreQuery) checkRestores(c stage.Context, t restoring.Topic) message.Code {
	if !q.mayCluster(kmsg.ACLOperationCreate) {
		if code := q.checkTopic(c, kmsg.ACLOperationCreate, t.Name); code != message.OK {
			return code
		}
	}
	if t.Attach {
		return q.checkTopic(c, kmsg.ACLOperationRead, t.From)
	}
	return message.OK
}

// finish reads the backup again. The collector reads the backups first and the tiers then. So it
// has deleted no object of a tier that was committed before its backup was last seen.
func (q restoreQuery) finish(c stage.Context, all *restoring.Topics) {
	q.withRestoredTopics(c, all, func(c stage.Context, topics []message.RestoredTopic) {
		q.decideTopics(c, &message.FinishRestore{Topics: topics}, len(topics))
	})
}

func (q restoreQuery) decideTopics(c stage.Context, ask any, count int) {
	askController(c, q.Request, ask, adminTimeout, func(c stage.Context, results *message.Results, p message.Problem) {
		q.reply(c, restoring.Reply{Problems: problems(results, p, count)})
	})
}

// withRestoredTopics calls then with the topics of a query as the controller takes them.
func (q restoreQuery) withRestoredTopics(c stage.Context, all *restoring.Topics, then func(stage.Context, []message.RestoredTopic)) {
	attaches := slices.ContainsFunc(all.Topics, func(t restoring.Topic) bool { return t.Attach })
	q.readBackup(c, all.Backup, attaches, func(c stage.Context, tiers map[string][]logview.Tier) {
		var topics []message.RestoredTopic
		for _, t := range all.Topics {
			if t.Attach && (tiers[t.From] == nil || len(tiers[t.From]) != len(t.Partitions)) {
				q.refuse(c, message.InvalidRequest, "The cluster's object store has no backup %q with the topic %q. It may have been pruned: "+
					"delete the topics that are being restored from it, and restore another one.", all.Backup, t.From)
				return
			}
			topics = append(topics, restoredTopic(all.Backup, t, tiers[t.From]))
		}
		then(c, topics)
	})
}

func restoredTopic(backup string, t restoring.Topic, tiers []logview.Tier) message.RestoredTopic {
	out := message.RestoredTopic{Name: t.Name, Source: restoring.Source(backup, t.From), ID: t.ID, ReplicationFactor: t.ReplicationFactor}
	for name, value := range image.Overrides(t.Configs).All() {
		out.Configs = append(out.Configs, message.ConfigEntry{Name: name, Value: &value})
	}
	for i, p := range t.Partitions {
		tier := logview.Tier{Start: p.Base, End: p.Base, LastEpoch: -1}
		if t.Attach && tiers[i].HasRecords() {
			tier = tiers[i]
		}
		out.Partitions = append(out.Partitions, message.RestoredPartition{LeaderEpoch: p.LeaderEpoch, Tier: tier})
	}
	return out
}
