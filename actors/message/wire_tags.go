package message

// wireTag identifies a type of message between nodes. Its meaning never changes.
type wireTag uint8

const (
	wireRaft wireTag = iota + 1
	wireReplicaFetch
	wireReplicaFetched
	wireBrokerHeartbeat
	wireBrokerHeartbeatResponse
	wireAlterPartition
	wirePartitionsAltered
	wireCreateTopics
	wireTopicsCreated
	wireDeleteTopics
	wireTopicsDeleted
	wireCreatePartitions
	wireAlterConfigs
	wireElectLeaders
	wireLeadersElected
	wireUpdateFeatures
	wireAllocateProducerIDs
	wireProducerIDBlock
	wireRegisterBroker
	wireBrokerRegistered
	wireDescribeQuorum
	wireQuorumDescribed
	wireReassignPartitions
	wireUnregisterBroker
	wireResults
	wireRepairFetch
	wireRepairFetched
	wireFollowerDiskFull
	wireSenderLeads
	wireWriteTxnMarker
	wireTxnMarkerWritten
	wireVerifyTxn
	wireTxnVerified
	wireCoordinatorInactive
	wireAssignNodeID
	wireNodeIDAssigned
	wireReplicaFetchedGaps // ReplicaFetched where Gaps is set
	wireCommitOffsets
	wireOffsetsCommitted
	wireFetchOffsets
	wireOffsetsFetched
	wireReadHighWatermark
	wireHighWatermarkRead
	wireStreamRequest
	wireStreamResponse
	wireLoadStreamState
	wireStreamStateLoaded
	wireSaveStreamState
	wireStreamStateSaved
	wireFindNATSRoute
	wireNATSRouteFound
	wireReadStream
	wireStreamRead
	wireCreateACLs
	wireDeleteACLs
	wireACLsDeleted
	wireAlterSCRAMCredentials
	wireAlterClientQuotas
	wireAlterDelegationToken
	wireGreeting
	wireStamp
	wireFindEpochStart
	wireEpochStartFound
	wireFindTxnOutcome
	wireTxnOutcomeFound
	wireRegisterBrokerLost
	wireRecordElectionBase
	wireElectionBaseRecorded
	wireAlterSCRAMCredentialsBy // AlterSCRAMCredentials where By is set
	wireAlterDelegationTokenBy  // AlterDelegationToken where By is set
	wireReadSchemas
	wireSchemasRead
	wireChangeSchemas
	wireSchemasChanged
	wireCommitTier
	wireTierCommitted
	wireReplicaFetchedProducers // ReplicaFetched where Producers is set
	wireBeginRestore
	wireFinishRestore
	wireReadStreamIndex
	wireStreamIndexRead
	wireReassignPartitionsPlacement // ReassignPartitions where Placement is set
	wireReplicaFetchAhead           // ReplicaFetch where AheadBytes is set
	wireReplicaFetchedAhead         // ReplicaFetched where Ahead is set
	wireLeaderIdle
	wireWakeFollower
	wireShareResult
	wireRegisterShareTopic
	wireShareTopicRegistered
	wireResetShare
	wireDescribeShare
	wireShareDescribed
	wireWriteDeadLetters
	wireSetMirror
	wireAlterMirrorTopics
	wireCommitMirrorCut
	wireDiskRoom
	wireProbeDisk
	wireDiskReport
	wireFindNATSAddresses
	wireNATSAddressesFound
	wireLinkDown
	wireShareOffer
	wireCheckShareMember
	wireShareMemberChecked
	wireReleaseShareMember
	wireFindShareMembers
	wireShareMembersFound
	wireRelayAcknowledgements
	wireInspectShare   // DescribeShare where Inspect is set
	wireShareInspected // ShareDescribed where Inspected is set
	wireChangeShare
	wireShareChanged
	wireLookUpShareTopics
	wireShareTopicsLookedUp
	wireSetQueueTopics
	wirePermitRemoval
	wireRemovalPermitted
	wireSetMirrorWithGroups // SetMirror with CopiedGroups
	wireNoteAccounts
	wirePing
	wirePong
	wirePingReport
	wireSetMirrorWithReports // SetMirror with Reports
	wireDeleteTopicsBy       // DeleteTopics with By and Purge
	wireUndeleteTopic
	wireTopicUndeleted
	wireRefillFetch
	wireRefillFetched
	wireWatchFirstFetches
	wireFirstFetchesWatched
	wireGroupStarted
	wireUndeleteTopicReplacing // UndeleteTopic where Replaces is set
	wireReplicaFetchedOld      // ReplicaFetched where ArrivedBy is set
	wireListGroupHolds
	wireGroupHoldsListed
	wireAlterBlock
	wireNotePeople
	wireMarkUsersDeleted
	wirePartitionSizes
	wireMeasureBudgets
	wireBudgetsMeasured
)

func (*Raft) tag() wireTag                    { return wireRaft }
func (*BrokerHeartbeat) tag() wireTag         { return wireBrokerHeartbeat }
func (*BrokerHeartbeatResponse) tag() wireTag { return wireBrokerHeartbeatResponse }
func (*AlterPartition) tag() wireTag          { return wireAlterPartition }
func (*PartitionsAltered) tag() wireTag       { return wirePartitionsAltered }
func (*CreateTopics) tag() wireTag            { return wireCreateTopics }
func (*TopicsCreated) tag() wireTag           { return wireTopicsCreated }
func (*WatchFirstFetches) tag() wireTag       { return wireWatchFirstFetches }
func (*FirstFetchesWatched) tag() wireTag     { return wireFirstFetchesWatched }
func (*GroupStarted) tag() wireTag            { return wireGroupStarted }
func (*ListGroupHolds) tag() wireTag          { return wireListGroupHolds }
func (*GroupHoldsListed) tag() wireTag        { return wireGroupHoldsListed }
func (*AlterBlock) tag() wireTag              { return wireAlterBlock }
func (*NotePeople) tag() wireTag              { return wireNotePeople }
func (*MarkUsersDeleted) tag() wireTag        { return wireMarkUsersDeleted }
func (*PartitionSizes) tag() wireTag          { return wirePartitionSizes }
func (*MeasureBudgets) tag() wireTag          { return wireMeasureBudgets }
func (*BudgetsMeasured) tag() wireTag         { return wireBudgetsMeasured }
func (*TopicUndeleted) tag() wireTag          { return wireTopicUndeleted }
func (*RefillFetch) tag() wireTag             { return wireRefillFetch }
func (*RefillFetched) tag() wireTag           { return wireRefillFetched }
func (*TopicsDeleted) tag() wireTag           { return wireTopicsDeleted }
func (*CreatePartitions) tag() wireTag        { return wireCreatePartitions }
func (*AlterConfigs) tag() wireTag            { return wireAlterConfigs }
func (*ElectLeaders) tag() wireTag            { return wireElectLeaders }
func (*LeadersElected) tag() wireTag          { return wireLeadersElected }
func (*UpdateFeatures) tag() wireTag          { return wireUpdateFeatures }
func (*AllocateProducerIDs) tag() wireTag     { return wireAllocateProducerIDs }
func (*ProducerIDBlock) tag() wireTag         { return wireProducerIDBlock }
func (*BrokerRegistered) tag() wireTag        { return wireBrokerRegistered }
func (*DescribeQuorum) tag() wireTag          { return wireDescribeQuorum }
func (*QuorumDescribed) tag() wireTag         { return wireQuorumDescribed }
func (*UnregisterBroker) tag() wireTag        { return wireUnregisterBroker }
func (*Results) tag() wireTag                 { return wireResults }
func (*RepairFetch) tag() wireTag             { return wireRepairFetch }
func (*RepairFetched) tag() wireTag           { return wireRepairFetched }
func (*FollowerDiskFull) tag() wireTag        { return wireFollowerDiskFull }
func (*LeaderIdle) tag() wireTag              { return wireLeaderIdle }
func (*WakeFollower) tag() wireTag            { return wireWakeFollower }
func (*SenderLeads) tag() wireTag             { return wireSenderLeads }
func (*WriteTxnMarker) tag() wireTag          { return wireWriteTxnMarker }
func (*TxnMarkerWritten) tag() wireTag        { return wireTxnMarkerWritten }
func (*VerifyTxn) tag() wireTag               { return wireVerifyTxn }
func (*TxnVerified) tag() wireTag             { return wireTxnVerified }
func (*CoordinatorInactive) tag() wireTag     { return wireCoordinatorInactive }
func (*AssignNodeID) tag() wireTag            { return wireAssignNodeID }
func (*NodeIDAssigned) tag() wireTag          { return wireNodeIDAssigned }
func (*CommitOffsets) tag() wireTag           { return wireCommitOffsets }
func (*OffsetsCommitted) tag() wireTag        { return wireOffsetsCommitted }
func (*FetchOffsets) tag() wireTag            { return wireFetchOffsets }
func (*OffsetsFetched) tag() wireTag          { return wireOffsetsFetched }
func (*ReadHighWatermark) tag() wireTag       { return wireReadHighWatermark }
func (*HighWatermarkRead) tag() wireTag       { return wireHighWatermarkRead }
func (*StreamRequest) tag() wireTag           { return wireStreamRequest }
func (*FindNATSRoute) tag() wireTag           { return wireFindNATSRoute }
func (*NATSRouteFound) tag() wireTag          { return wireNATSRouteFound }
func (*FindNATSAddresses) tag() wireTag       { return wireFindNATSAddresses }
func (*NATSAddressesFound) tag() wireTag      { return wireNATSAddressesFound }
func (*ReadStream) tag() wireTag              { return wireReadStream }
func (*StreamRead) tag() wireTag              { return wireStreamRead }
func (*StreamResponse) tag() wireTag          { return wireStreamResponse }
func (*LoadStreamState) tag() wireTag         { return wireLoadStreamState }
func (*StreamStateLoaded) tag() wireTag       { return wireStreamStateLoaded }
func (*SaveStreamState) tag() wireTag         { return wireSaveStreamState }
func (*StreamStateSaved) tag() wireTag        { return wireStreamStateSaved }
func (*CreateACLs) tag() wireTag              { return wireCreateACLs }
func (*DeleteACLs) tag() wireTag              { return wireDeleteACLs }
func (*ACLsDeleted) tag() wireTag             { return wireACLsDeleted }
func (*AlterClientQuotas) tag() wireTag       { return wireAlterClientQuotas }
func (*Greeting) tag() wireTag                { return wireGreeting }
func (*Stamp) tag() wireTag                   { return wireStamp }
func (*FindEpochStart) tag() wireTag          { return wireFindEpochStart }
func (*EpochStartFound) tag() wireTag         { return wireEpochStartFound }
func (*FindTxnOutcome) tag() wireTag          { return wireFindTxnOutcome }
func (*TxnOutcomeFound) tag() wireTag         { return wireTxnOutcomeFound }
func (*RecordElectionBase) tag() wireTag      { return wireRecordElectionBase }
func (*ElectionBaseRecorded) tag() wireTag    { return wireElectionBaseRecorded }
func (*ReadSchemas) tag() wireTag             { return wireReadSchemas }
func (*SchemasRead) tag() wireTag             { return wireSchemasRead }
func (*ChangeSchemas) tag() wireTag           { return wireChangeSchemas }
func (*SchemasChanged) tag() wireTag          { return wireSchemasChanged }
func (*CommitTier) tag() wireTag              { return wireCommitTier }
func (*TierCommitted) tag() wireTag           { return wireTierCommitted }
func (*BeginRestore) tag() wireTag            { return wireBeginRestore }
func (*FinishRestore) tag() wireTag           { return wireFinishRestore }
func (*ReadStreamIndex) tag() wireTag         { return wireReadStreamIndex }
func (*StreamIndexRead) tag() wireTag         { return wireStreamIndexRead }
func (*ShareOffer) tag() wireTag              { return wireShareOffer }
func (*ShareResult) tag() wireTag             { return wireShareResult }
func (*RegisterShareTopic) tag() wireTag      { return wireRegisterShareTopic }
func (*ShareTopicRegistered) tag() wireTag    { return wireShareTopicRegistered }
func (*LookUpShareTopics) tag() wireTag       { return wireLookUpShareTopics }
func (*ShareTopicsLookedUp) tag() wireTag     { return wireShareTopicsLookedUp }
func (*ResetShare) tag() wireTag              { return wireResetShare }
func (*ChangeShare) tag() wireTag             { return wireChangeShare }
func (*ShareChanged) tag() wireTag            { return wireShareChanged }
func (*WriteDeadLetters) tag() wireTag        { return wireWriteDeadLetters }
func (*NoteAccounts) tag() wireTag            { return wireNoteAccounts }
func (*SetQueueTopics) tag() wireTag          { return wireSetQueueTopics }
func (*PermitRemoval) tag() wireTag           { return wirePermitRemoval }
func (*RemovalPermitted) tag() wireTag        { return wireRemovalPermitted }
func (*CheckShareMember) tag() wireTag        { return wireCheckShareMember }
func (*ShareMemberChecked) tag() wireTag      { return wireShareMemberChecked }
func (*ReleaseShareMember) tag() wireTag      { return wireReleaseShareMember }
func (*FindShareMembers) tag() wireTag        { return wireFindShareMembers }
func (*ShareMembersFound) tag() wireTag       { return wireShareMembersFound }
func (*RelayAcknowledgements) tag() wireTag   { return wireRelayAcknowledgements }
func (*AlterMirrorTopics) tag() wireTag       { return wireAlterMirrorTopics }
func (*CommitMirrorCut) tag() wireTag         { return wireCommitMirrorCut }
func (*DiskRoom) tag() wireTag                { return wireDiskRoom }
func (*ProbeDisk) tag() wireTag               { return wireProbeDisk }
func (*DiskReport) tag() wireTag              { return wireDiskReport }
func (*LinkDown) tag() wireTag                { return wireLinkDown }
func (*Ping) tag() wireTag                    { return wirePing }
func (*Pong) tag() wireTag                    { return wirePong }
func (*PingReport) tag() wireTag              { return wirePingReport }

func (m *ReplicaFetch) tag() wireTag {
	if m.AheadBytes != 0 {
		return wireReplicaFetchAhead
	}
	return wireReplicaFetch
}

func (m *ReplicaFetched) tag() wireTag {
	if m.Producers != nil {
		return wireReplicaFetchedProducers
	}
	if m.Ahead != nil {
		return wireReplicaFetchedAhead
	}
	if m.ArrivedBy != 0 {
		return wireReplicaFetchedOld
	}
	if m.Gaps {
		return wireReplicaFetchedGaps
	}
	return wireReplicaFetched
}

func (m *ReassignPartitions) tag() wireTag {
	if m.Placement != KeepPlacement {
		return wireReassignPartitionsPlacement
	}
	return wireReassignPartitions
}

func (m *UndeleteTopic) tag() wireTag {
	if !m.Replaces.IsZero() {
		return wireUndeleteTopicReplacing
	}
	return wireUndeleteTopic
}

func (m *DeleteTopics) tag() wireTag {
	if m.By != "" || m.Purge != NoPurge {
		return wireDeleteTopicsBy
	}
	return wireDeleteTopics
}

func (m *RegisterBroker) tag() wireTag {
	if m.Lost != nil {
		return wireRegisterBrokerLost
	}
	return wireRegisterBroker
}

func (m *AlterSCRAMCredentials) tag() wireTag {
	if m.By != nil {
		return wireAlterSCRAMCredentialsBy
	}
	return wireAlterSCRAMCredentials
}

func (m *AlterDelegationToken) tag() wireTag {
	if m.By != nil {
		return wireAlterDelegationTokenBy
	}
	return wireAlterDelegationToken
}

func (m *SetMirror) tag() wireTag {
	if m.Mirror.Reports != nil {
		return wireSetMirrorWithReports
	}
	if m.Mirror.CopiedGroups != nil {
		return wireSetMirrorWithGroups
	}
	return wireSetMirror
}

func (m *DescribeShare) tag() wireTag {
	if m.Inspect {
		return wireInspectShare
	}
	return wireDescribeShare
}

func (m *ShareDescribed) tag() wireTag {
	if m.Inspected {
		return wireShareInspected
	}
	return wireShareDescribed
}
