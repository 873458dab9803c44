package kafka

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// BackupTiers is a node's object store as a restore uses it. Its methods block.
type BackupTiers interface {
	// Read looks for a backup, which need not exist. Without a backup it finds only TakeOverFrom, and
	// sends no request unless that can be set.
	Read(backup string) (StoredBackup, error)
	// TakeOver makes the cluster the holder of the store, if its settings allow that.
	TakeOver() error
	// IsPermanent reports whether it is useless to repeat a call after an error. It does not block.
	IsPermanent(error) bool
}

// StoredBackup is what a node's object store has of a backup.
type StoredBackup struct {
	// Tiers are by topic; nil unless the store has the catalog and its pin.
	Tiers map[string][]logview.Tier
	// Held: the cluster holds the store, so no other one deletes its objects.
	Held bool
	// TakeOverFrom is the holder, if the cluster may take the store from it.
	TakeOverFrom string
}

// storeCost is the expected duration of a call of BackupTiers.
const storeCost = 20 * time.Millisecond

// useStore runs work off the actor, and calls then with its result. That is zero if the node has no
// store. It refuses the query if the store fails.
func (q restoreQuery) useStore(c stage.Context, work func(BackupTiers) (StoredBackup, error), then func(stage.Context, StoredBackup)) {
	store := q.conn.opts.BackupTiers
	if store == nil {
		then(c, StoredBackup{})
		return
	}
	type result struct {
		found StoredBackup
		err   error
	}
	q.Offload(c, storeCost, func() any {
		found, err := work(store)
		return result{found, err}
	}, func(c stage.Context, done any) {
		switch r := done.(result); {
		case r.err == nil:
			then(c, r.found)
		case store.IsPermanent(r.err):
			q.refuse(c, message.PolicyViolation, "The node's object store refuses a request: %s", r.err)
		default:
			q.refuse(c, message.KafkaStorageError, "The node cannot use its object store: %s", r.err)
		}
	})
}

func takeOverText(any) string { return "take over the object store" }

func (q restoreQuery) takeOver(c stage.Context, _ *restoring.Query) {
	q.useStore(c, func(s BackupTiers) (StoredBackup, error) { return StoredBackup{}, s.TakeOver() }, func(c stage.Context, _ StoredBackup) {
		q.envelope.outcome = int16(message.OK)
		q.reply(c, restoring.Reply{})
	})
}

func (q restoreQuery) status(c stage.Context, query *restoring.Query) {
	s := query.Status
	q.useStore(c, func(store BackupTiers) (StoredBackup, error) { return store.Read(s.Backup) }, func(c stage.Context, found StoredBackup) {
		cluster := &restoring.Cluster{HasStore: q.Layers().Text(setting.RemoteURL) != "", TakeOverFrom: found.TakeOverFrom,
			HasBackup: found.Tiers != nil && (found.Held || found.TakeOverFrom != ""),
			Retention: cut.DefaultRetention(q.Layers()), Topics: map[string]restoring.Existing{},
			AllowsByDefault: q.Layers().Bool("allow.everyone.if.no.acl.found"), Level: q.Image.Level(),
			HasShareGroups: true, HasLevel5: true}
		if login := q.loginForController(c); login != nil && login.Token == "" && login.StoredKey == "" {
			cluster.FirstAdministrator = login.User
		}
		for b := range q.Image.Brokers() {
			if q.Image.Active(b.ID) && !q.Image.Cordoned(b.ID) {
				cluster.Nodes++
			}
		}
		visible := q.visibleTopics()
		for t := range q.Image.Topics() {
			if !t.Internal && (t.RestoredFrom != "" || visible == nil || visible(t.Name)) {
				cluster.Topics[t.Name] = restoring.Existing{Source: t.RestoredFrom, Restoring: t.Restoring,
					Replicas: int16(len(t.Partitions[0].Replicas))}
			}
		}
		q.reply(c, restoring.Reply{Cluster: cluster})
	})
}

func (q restoreQuery) begin(c stage.Context, query *restoring.Query) {
	all := query.Begin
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
func (q restoreQuery) finish(c stage.Context, query *restoring.Query) {
	all := query.Finish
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
	convert := func(c stage.Context, found StoredBackup) {
		if attaches && !found.Held && !all.ValidateOnly {
			q.refuse(c, message.PolicyViolation, "The cluster holds no object store, so its topics cannot take over objects.")
			return
		}
		var topics []message.RestoredTopic
		for _, t := range all.Topics {
			tiers := found.Tiers[t.From]
			if t.Attach && (tiers == nil || len(tiers) != len(t.Partitions)) {
				q.refuse(c, message.InvalidRequest, "The cluster's object store has no backup %q with the topic %q. It may have been pruned: "+
					"delete the topics that are being restored from it, and restore another one.", all.Backup, t.From)
				return
			}
			topics = append(topics, restoredTopic(all.Backup, t, tiers))
		}
		then(c, topics)
	}
	if !attaches {
		convert(c, StoredBackup{})
		return
	}
	q.useStore(c, func(store BackupTiers) (StoredBackup, error) { return store.Read(all.Backup) }, convert)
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
