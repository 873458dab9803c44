package message

// FormerMirror is what a failback needs of a deleted mirror that had promoted topics.
type FormerMirror struct {
	// Name and SourceCluster identify it.
	Name, SourceCluster string
	// Options are a protocol.MirrorDefinition as JSON, without addresses and credentials.
	Options string
	Topics  []FormerCopy
	// State and ACLs are the last of the Mirror.
	State MirrorState
	ACLs  []ACL
}

// FormerCopy is a promoted topic, with its ids here and at the source.
type FormerCopy struct{ ID, SourceID TopicID }

// FormerMirrorRecord sets or removes a former mirror.
type FormerMirrorRecord struct {
	FormerMirror
	Gone bool
}

func (*FormerMirrorRecord) metadataRecord() recordTag { return tagFormerMirror }

func (r *FormerMirrorRecord) fields(c *codec) {
	c.string(&r.Name)
	c.string(&r.SourceCluster)
	c.string(&r.Options)
	list(c, &r.Topics, func(c *codec, t *FormerCopy) {
		c.id(&t.ID)
		c.id(&t.SourceID)
	})
	number(c, &r.State)
	list(c, &r.ACLs, aclFields)
	c.bool(&r.Gone)
}
