package message

import "github.com/troupe-broker/troupe/persistence/logview"

// BeginRestore asks the controller to create topics that are being restored from a backup. Results
// answers it, in order. A topic that exists and has the same source is no problem.
type BeginRestore struct {
	Topics []RestoredTopic
	// NextProducerID is that of the backup's cluster.
	NextProducerID int64
	ValidateOnly   bool
}

// RestoredTopic is a topic of a backup.
type RestoredTopic struct {
	Name string
	// Source names the backup and its topic.
	Source string
	// ID is the id that the topic keeps, unless this cluster has used it; zero: it gets a new one.
	ID                TopicID
	ReplicationFactor int16
	// Configs are the overrides that the topic gets with FinishRestore.
	Configs    []ConfigEntry
	Partitions []RestoredPartition
}

// RestoredPartition is a partition of a backup.
type RestoredPartition struct {
	// LeaderEpoch is at least that of all its batches.
	LeaderEpoch int32
	// Tier has the objects that the partition takes over. Without any, the log begins at its End.
	Tier logview.Tier
}

// FinishRestore asks the controller to open restored topics to clients. Results answers it, in
// order. Only Name, Source and Configs of the topics count.
type FinishRestore struct{ Topics []RestoredTopic }

// RestoreBatches asks the leader of a partition that is being restored to append batches with their
// own offsets and leader epochs. Appended answers it when the log is committed up to its end, and
// has that end as BaseOffset.
type RestoreBatches struct {
	// From is where the log must end. If it ends elsewhere, nothing is appended. An offset alone could
	// not distinguish missing batches from a gap.
	From int64
	// Batches are checked, and belong to the partition.
	Batches []byte
	// Last: no batches follow, so transactions that are still open are aborted.
	Last bool
}

func (m *BeginRestore) fields(c *codec) {
	list(c, &m.Topics, restoredTopicFields)
	number(c, &m.NextProducerID)
	c.bool(&m.ValidateOnly)
}

func (m *FinishRestore) fields(c *codec) { list(c, &m.Topics, restoredTopicFields) }

func restoredTopicFields(c *codec, t *RestoredTopic) {
	c.string(&t.Name)
	c.string(&t.Source)
	c.id(&t.ID)
	number(c, &t.ReplicationFactor)
	list(c, &t.Configs, configEntryFields)
	list(c, &t.Partitions, func(c *codec, p *RestoredPartition) {
		number(c, &p.LeaderEpoch)
		tierFields(c, &p.Tier)
	})
}
