package message

// The methods fields encode or decode each message between nodes: its fields in the order of the
// struct.

func (m *Raft) fields(c *codec) { c.raw(&m.Message) }

func (m *ReplicaFetch) fields(c *codec) {
	number(c, &m.LeaderEpoch)
	number(c, &m.LastFetchedEpoch)
	number(c, &m.LogEnd)
	number(c, &m.SyncedEnd)
	number(c, &m.LogStart)
	number(c, &m.MaxBytes)
	number(c, &m.HighWatermark)
	if m.AheadBytes != 0 {
		number(c, &m.AheadBytes)
	}
}

func (m *ReplicaFetched) fields(c *codec) {
	number(c, &m.Code)
	number(c, &m.LeaderEpoch)
	number(c, &m.HighWatermark)
	number(c, &m.LogStart)
	number(c, &m.DivergingEpoch)
	number(c, &m.DivergingEnd)
	if m.Producers != nil {
		c.raw(&m.Producers)
		return
	}
	switch { // otherwise Gaps is in the tag
	case m.Ahead != nil:
		number(c, &m.Ahead.Fetch)
		number(c, &m.Ahead.From)
		c.bool(&m.Gaps)
	case m.ArrivedBy != 0:
		number(c, &m.ArrivedBy)
		c.bool(&m.Gaps)
	}
	c.raw(&m.Batches)
}

func (m *FollowerDiskFull) fields(c *codec) { number(c, &m.LeaderEpoch) }

func (m *RepairFetch) fields(c *codec) {
	number(c, &m.LeaderEpoch)
	number(c, &m.From)
	number(c, &m.Next)
	number(c, &m.MaxBytes)
}

func (m *RepairFetched) fields(c *codec) {
	number(c, &m.Code)
	c.raw(&m.Batches)
}

func (m *BrokerHeartbeat) fields(c *codec) {
	number(c, &m.Node)
	number(c, &m.BrokerEpoch)
	number(c, &m.AppliedIndex)
	c.bool(&m.WantShutdown)
}

func (m *BrokerHeartbeatResponse) fields(c *codec) {
	number(c, &m.Code)
	c.bool(&m.Fenced)
	c.bool(&m.MayShutdown)
	number(c, &m.Index)
}

func (m *AlterPartition) fields(c *codec) {
	number(c, &m.Node)
	number(c, &m.BrokerEpoch)
	list(c, &m.Partitions, func(c *codec, p *NewISR) {
		c.id(&p.Partition.Topic)
		number(c, &p.Partition.Index)
		number(c, &p.LeaderEpoch)
		number(c, &p.PartitionEpoch)
		list(c, &p.ISR, number)
	})
}

func (m *SenderLeads) fields(*codec) {}

func (m *PartitionsAltered) fields(c *codec) { list(c, &m.Codes, number) }

func (m *CreateTopics) fields(c *codec) {
	list(c, &m.Topics, func(c *codec, t *NewTopic) {
		c.string(&t.Name)
		number(c, &t.Partitions)
		number(c, &t.ReplicationFactor)
		list(c, &t.Assignment, func(c *codec, a *Assignment) {
			number(c, &a.Partition)
			list(c, &a.Replicas, number)
		})
		list(c, &t.Configs, configEntryFields)
	})
	c.bool(&m.ValidateOnly)
}

func (m *TopicsCreated) fields(c *codec) {
	list(c, &m.Results, func(c *codec, t *TopicCreated) {
		problemFields(c, &t.Problem)
		c.string(&t.Name)
		c.id(&t.ID)
		number(c, &t.Partitions)
		number(c, &t.ReplicationFactor)
		list(c, &t.Configs, configEntryFields)
	})
}

func (m *DeleteTopics) fields(c *codec) {
	list(c, &m.Topics, topicRefFields)
	if m.tag() == wireDeleteTopicsBy {
		c.string(&m.By)
		number(c, &m.Purge)
	}
}

func (m *TopicsDeleted) fields(c *codec) {
	list(c, &m.Results, func(c *codec, t *TopicDeleted) {
		problemFields(c, &t.Problem)
		topicRefFields(c, &t.TopicRef)
	})
}

func (m *CreatePartitions) fields(c *codec) {
	list(c, &m.Topics, func(c *codec, t *NewPartitions) {
		c.string(&t.Name)
		number(c, &t.Count)
		list(c, &t.Assignment, func(c *codec, replicas *[]NodeID) { list(c, replicas, number) })
	})
	c.bool(&m.ValidateOnly)
}

func (m *AlterConfigs) fields(c *codec) {
	list(c, &m.Resources, func(c *codec, r *AlterResource) {
		number(c, &r.Kind)
		c.string(&r.Name)
		list(c, &r.Ops, func(c *codec, o *ConfigOp) {
			c.string(&o.Name)
			number(c, &o.Op)
			c.nullableString(&o.Value)
		})
	})
	c.bool(&m.Replace)
	c.bool(&m.ValidateOnly)
}

func (m *ElectLeaders) fields(c *codec) {
	c.bool(&m.Unclean)
	c.bool(&m.All)
	list(c, &m.Partitions, topicPartitionFields)
}

func (m *LeadersElected) fields(c *codec) {
	list(c, &m.Results, func(c *codec, l *LeaderElected) {
		problemFields(c, &l.Problem)
		topicPartitionFields(c, &l.TopicPartition)
	})
}

func (m *UpdateFeatures) fields(c *codec) {
	list(c, &m.Updates, func(c *codec, u *FeatureUpdate) {
		c.string(&u.Name)
		number(c, &u.Level)
		number(c, &u.Type)
	})
	c.bool(&m.ValidateOnly)
}

func (m *AllocateProducerIDs) fields(c *codec) {
	number(c, &m.Broker)
	number(c, &m.BrokerEpoch)
}

func (m *ProducerIDBlock) fields(c *codec) {
	number(c, &m.Code)
	number(c, &m.First)
	number(c, &m.Count)
}

func (m *AssignNodeID) fields(*codec)     {}
func (m *NodeIDAssigned) fields(c *codec) { number(c, &m.Node) }

func (m *RegisterBroker) fields(c *codec) {
	number(c, &m.Node)
	c.id(&m.Incarnation)
	c.id(&m.DirectoryID)
	c.string(&m.Rack)
	list(c, &m.Endpoints, func(c *codec, e *Endpoint) {
		c.string(&e.Listener)
		c.string(&e.Host)
		number(c, &e.Port)
		c.string(&e.Protocol)
	})
	if m.Lost != nil {
		list(c, &m.Lost, partitionIDFields)
	}
}

func (m *BrokerRegistered) fields(c *codec) {
	problemFields(c, &m.Problem)
	number(c, &m.BrokerEpoch)
}

func (m *DescribeQuorum) fields(*codec) {}

func (m *QuorumDescribed) fields(c *codec) {
	number(c, &m.Leader)
	number(c, &m.Term)
	number(c, &m.HighWatermark)
	list(c, &m.Voters, quorumMemberFields)
	list(c, &m.Observers, quorumMemberFields)
}

func (m *ReassignPartitions) fields(c *codec) {
	list(c, &m.Partitions, func(c *codec, r *Reassignment) {
		topicPartitionFields(c, &r.TopicPartition)
		list(c, &r.Replicas, number)
	})
	c.bool(&m.KeepReplicationFactor)
	if m.Placement != KeepPlacement {
		number(c, &m.Placement)
	}
}

func (m *UnregisterBroker) fields(c *codec) { number(c, &m.Node) }

func (m *Results) fields(c *codec) { list(c, &m.Problems, problemFields) }

func (m *WriteTxnMarker) fields(c *codec) {
	number(c, &m.ProducerID)
	number(c, &m.ProducerEpoch)
	number(c, &m.CoordinatorEpoch)
	c.bool(&m.Commit)
	number(c, &m.TxnVersion)
}

func (m *TxnMarkerWritten) fields(c *codec) {
	number(c, &m.Code)
	c.string(&m.Message)
	number(c, &m.Offset)
}

func (m *VerifyTxn) fields(c *codec) {
	c.string(&m.TransactionalID)
	number(c, &m.ProducerID)
	number(c, &m.ProducerEpoch)
	list(c, &m.Partitions, topicPartitionFields)
	c.bool(&m.VerifyOnly)
}

func (m *TxnVerified) fields(c *codec) {
	number(c, &m.Code)
	c.string(&m.Message)
	list(c, &m.Codes, number)
}

func (m *CoordinatorInactive) fields(c *codec) { number(c, &m.Code) }

func (m *CommitOffsets) fields(c *codec) {
	c.string(&m.Group)
	c.string(&m.Member)
	c.string(&m.Instance)
	number(c, &m.Generation)
	c.bool(&m.AtLeastV9)
	number(c, &m.Retention)
	list(c, &m.Offsets, func(c *codec, o *CommittedOffset) {
		c.string(&o.Topic)
		c.id(&o.TopicID)
		number(c, &o.Partition)
		number(c, &o.Offset)
		number(c, &o.LeaderEpoch)
		c.string(&o.Metadata)
	})
}

func (m *OffsetsCommitted) fields(c *codec) {
	number(c, &m.Code)
	list(c, &m.Codes, number)
}

func (m *FetchOffsets) fields(c *codec) {
	c.string(&m.Group)
	c.string(&m.Member)
	number(c, &m.MemberEpoch)
	list(c, &m.Topics, func(c *codec, t *TopicPartitions) {
		c.string(&t.Topic)
		list(c, &t.Partitions, number)
	})
	c.bool(&m.All)
	c.bool(&m.RequireStable)
}

func (m *OffsetsFetched) fields(c *codec) {
	number(c, &m.Code)
	list(c, &m.Topics, func(c *codec, t *FetchedTopic) {
		c.string(&t.Topic)
		list(c, &t.Offsets, func(c *codec, o *FetchedOffset) {
			number(c, &o.Partition)
			number(c, &o.Offset)
			number(c, &o.LeaderEpoch)
			c.string(&o.Metadata)
			number(c, &o.Code)
		})
	})
}

func problemFields(c *codec, p *Problem) {
	number(c, &p.Code)
	c.string(&p.Message)
}

func configEntryFields(c *codec, v *ConfigEntry) {
	c.string(&v.Name)
	c.nullableString(&v.Value)
}

func topicRefFields(c *codec, t *TopicRef) {
	c.string(&t.Name)
	c.id(&t.ID)
}

func topicPartitionFields(c *codec, p *TopicPartition) {
	c.string(&p.Topic)
	number(c, &p.Index)
}

func quorumMemberFields(c *codec, m *QuorumMember) {
	number(c, &m.Node)
	c.id(&m.DirectoryID)
	number(c, &m.LogEnd)
	number(c, &m.LastFetch)
	number(c, &m.LastCaughtUp)
}

func (m *CreateACLs) fields(c *codec) { list(c, &m.ACLs, aclFields) }

func aclFields(c *codec, a *ACL) {
	number(c, &a.ResourceType)
	number(c, &a.Pattern)
	c.string(&a.Name)
	c.string(&a.Principal)
	c.string(&a.Host)
	number(c, &a.Operation)
	number(c, &a.Permission)
}

func (m *DeleteACLs) fields(c *codec) {
	list(c, &m.Filters, func(c *codec, f *ACLFilter) {
		number(c, &f.ResourceType)
		number(c, &f.Pattern)
		c.nullableString(&f.Name)
		c.nullableString(&f.Principal)
		c.nullableString(&f.Host)
		number(c, &f.Operation)
		number(c, &f.Permission)
	})
}

func (m *ACLsDeleted) fields(c *codec) {
	list(c, &m.Results, func(c *codec, d *DeletedACLs) {
		problemFields(c, &d.Problem)
		list(c, &d.ACLs, aclFields)
	})
}

func (m *AlterSCRAMCredentials) fields(c *codec) {
	list(c, &m.Deletions, func(c *codec, u *SCRAMUser) {
		c.string(&u.User)
		number(c, &u.Mechanism)
	})
	list(c, &m.Upsertions, func(c *codec, s *SCRAMCredential) {
		c.string(&s.User)
		number(c, &s.Mechanism)
		number(c, &s.Iterations)
		c.string(&s.Salt)
		c.string(&s.StoredKey)
		c.string(&s.ServerKey)
	})
	m.By.fields(c)
}

func (m *AlterClientQuotas) fields(c *codec) {
	list(c, &m.Entries, func(c *codec, e *AlterQuotaEntry) {
		list(c, (*[]QuotaPart)(&e.Entity), func(c *codec, p *QuotaPart) {
			c.string(&p.Type)
			c.nullableString(&p.Name)
		})
		list(c, &e.Ops, func(c *codec, o *QuotaOp) {
			c.string(&o.Key)
			c.float(&o.Value)
			c.bool(&o.Remove)
		})
	})
	c.bool(&m.ValidateOnly)
}

func (m *AlterDelegationToken) fields(c *codec) {
	c.string(&m.Token.ID)
	c.string(&m.Token.Owner)
	c.string(&m.Token.Requester)
	list(c, &m.Token.Renewers, func(c *codec, name *string) { c.string(name) })
	number(c, &m.Token.Issued)
	number(c, &m.Token.Expires)
	number(c, &m.Token.MaxExpires)
	c.bool(&m.Create)
	c.bool(&m.Remove)
	number(c, &m.Now)
	m.By.fields(c)
}
