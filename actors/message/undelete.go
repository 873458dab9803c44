package message

// Purge is whether a DeleteTopics is final, and why.
type Purge int8

// The values of Purge. With any but the first, a request may name deleted topics by their aliases.
const (
	NoPurge Purge = iota
	PurgeOnRequest
	// PurgeForSpace comes from a node whose disk is nearly full.
	PurgeForSpace
)

// Deletion is how a topic lost its name.
type Deletion struct {
	Name string
	// By describes the client, for people.
	By string
	// Index is the deletion's position in the metadata log.
	Index int64
	// Millis is the controller's time of day. No purge depends on it.
	Millis int64
	// Clock is the DeletionClockRecord's value at the deletion.
	Clock int64
}

// TopicNameRecord gives a topic another name, and moves its settings along. With the alias of its
// last deletion, the topic is deleted: clients do not see it, but its replicas stay.
//
// A change of the name raises the epochs of all partitions, which ends the requests under way.
type TopicNameRecord struct {
	ID   TopicID
	Name string
	// Deletions are the topic's latest ones, the oldest first. No two have the same name.
	Deletions []Deletion
}

// IDNameRecord ties a topic's id to a name. Under any other name, clients get another id for it.
type IDNameRecord struct {
	ID   TopicID
	Name string
}

// ShortLivedRecord marks a deleted topic that was young at its deletion. An undelete ends the mark.
type ShortLivedRecord struct{ ID TopicID }

// DeletionClockRecord sets the clock by which deleted topics expire. The leaders of the quorum
// advance it by their timers, so it never jumps, and stands still while the cluster is down.
type DeletionClockRecord struct{ Millis int64 }

// UndeleteTopic gives a deleted topic a name again. TopicUndeleted answers it.
type UndeleteTopic struct {
	TopicRef
	// Configs replace settings of the topic.
	Configs []ConfigEntry
	// SkipRules allows a name that the ACLs protect less than the former one.
	SkipRules    bool
	ValidateOnly bool
	// Replaces is an empty topic that has the name now, and is deleted in the same step; zero: none.
	Replaces TopicID
}

// TopicUndeleted answers UndeleteTopic.
type TopicUndeleted struct {
	Problem
	Warnings []string
	// RetentionMillis and RetentionBytes are the topic's limits on its return; -1: no limit.
	RetentionMillis, RetentionBytes int64
}

func (*TopicNameRecord) metadataRecord() recordTag     { return tagTopicName }
func (*DeletionClockRecord) metadataRecord() recordTag { return tagDeletionClock }
func (*IDNameRecord) metadataRecord() recordTag        { return tagIDName }
func (*ShortLivedRecord) metadataRecord() recordTag    { return tagShortLived }

func (r *ShortLivedRecord) fields(c *codec) { c.id(&r.ID) }

func (r *IDNameRecord) fields(c *codec) {
	c.id(&r.ID)
	c.string(&r.Name)
}

func (r *TopicNameRecord) fields(c *codec) {
	c.id(&r.ID)
	c.string(&r.Name)
	list(c, &r.Deletions, func(c *codec, d *Deletion) {
		c.string(&d.Name)
		c.string(&d.By)
		number(c, &d.Index)
		number(c, &d.Millis)
		number(c, &d.Clock)
	})
}

func (r *DeletionClockRecord) fields(c *codec) { number(c, &r.Millis) }

func (m *UndeleteTopic) fields(c *codec) {
	topicRefFields(c, &m.TopicRef)
	list(c, &m.Configs, configEntryFields)
	c.bool(&m.SkipRules)
	c.bool(&m.ValidateOnly)
	if m.tag() == wireUndeleteTopicReplacing {
		c.id(&m.Replaces)
	}
}

func (m *TopicUndeleted) fields(c *codec) {
	problemFields(c, &m.Problem)
	list(c, &m.Warnings, (*codec).string)
	number(c, &m.RetentionMillis)
	number(c, &m.RetentionBytes)
}
