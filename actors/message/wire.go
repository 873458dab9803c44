package message

import (
	"fmt"
	"slices"
)

// A message between nodes is its tag and then its fields in the order of the struct, in msgpack.
// Record batches and raft's messages follow the last field as they are, up to the end.
//
//	byte 0   1 ...                                 ... end
//	┌──────┬─────────────────────────────────────┬──────────────────────────────┐
//	│ tag  │ int, bool, nil | str, bin 16 (ids), │ raw bytes (Raft.Message,     │
//	│      │ nil | array n, n times its fields   │ ReplicaFetched.Batches, ...) │
//	└──────┴─────────────────────────────────────┴──────────────────────────────┘
//
// Fields have neither names nor numbers: a message with other fields gets another tag.

// WireMessage is a message that may cross between nodes. All others stay on the node that made
// them.
type WireMessage interface {
	tag() wireTag
	fields(c *codec) // encodes or decodes the fields, in order
}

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

// Lane is one of the streams between two nodes. There are two, so that large messages do not delay
// those that keep the cluster alive.
type Lane uint8

// The lanes. Messages keep their order within each.
const (
	Control Lane = iota // raft, heartbeats, requests
	Bulk                // record batches, raft's snapshots, and what replicas send for each append
)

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

// raftBulkMin is the size in bytes from which raft's messages take the bulk lane: snapshots, and
// entries as large. Raft tolerates reordered messages.
const raftBulkMin = 32 << 10

// schemasBulkMin is the same for the registry's messages, of which thousands can be under way.
const schemasBulkMin = 2 << 10

// LaneOf is the lane that a message takes. Without a message it is Control.
func LaneOf(m WireMessage) Lane {
	switch m := m.(type) {
	case *ReplicaFetch, *FollowerDiskFull, *WriteDeadLetters, *Ping:
		return Bulk
	case *ReplicaFetched:
		if len(m.Batches)+len(m.Producers) > 0 || m.Ahead != nil {
			return Bulk
		}
	case *RepairFetched:
		if len(m.Batches) > 0 {
			return Bulk
		}
	case *RefillFetched:
		if len(m.Batches) > 0 {
			return Bulk
		}
	case *GroupHoldsListed:
		if len(m.Holds) > 0 {
			return Bulk
		}
	case *StreamRead:
		if len(m.Batch) > 0 {
			return Bulk
		}
	case *StreamIndexRead:
		if len(m.Data) > 0 {
			return Bulk
		}
	case *SchemasRead:
		if len(m.Batches) >= schemasBulkMin {
			return Bulk
		}
	case *ChangeSchemas:
		if len(m.Change) >= schemasBulkMin {
			return Bulk
		}
	case *SchemasChanged:
		if len(m.Response)+len(m.Message) >= schemasBulkMin {
			return Bulk
		}
	case *Raft:
		if len(m.Message) >= raftBulkMin {
			return Bulk
		}
	}
	return Control
}

// newWireMessage makes an empty message for each tag.
var newWireMessage = [...]func() WireMessage{
	wireRaft:                    func() WireMessage { return new(Raft) },
	wireReplicaFetch:            func() WireMessage { return new(ReplicaFetch) },
	wireReplicaFetched:          func() WireMessage { return new(ReplicaFetched) },
	wireBrokerHeartbeat:         func() WireMessage { return new(BrokerHeartbeat) },
	wireBrokerHeartbeatResponse: func() WireMessage { return new(BrokerHeartbeatResponse) },
	wireAlterPartition:          func() WireMessage { return new(AlterPartition) },
	wirePartitionsAltered:       func() WireMessage { return new(PartitionsAltered) },
	wireCreateTopics:            func() WireMessage { return new(CreateTopics) },
	wireTopicsCreated:           func() WireMessage { return new(TopicsCreated) },
	wireDeleteTopics:            func() WireMessage { return new(DeleteTopics) },
	wireTopicsDeleted:           func() WireMessage { return new(TopicsDeleted) },
	wireCreatePartitions:        func() WireMessage { return new(CreatePartitions) },
	wireAlterConfigs:            func() WireMessage { return new(AlterConfigs) },
	wireElectLeaders:            func() WireMessage { return new(ElectLeaders) },
	wireLeadersElected:          func() WireMessage { return new(LeadersElected) },
	wireUpdateFeatures:          func() WireMessage { return new(UpdateFeatures) },
	wireAllocateProducerIDs:     func() WireMessage { return new(AllocateProducerIDs) },
	wireProducerIDBlock:         func() WireMessage { return new(ProducerIDBlock) },
	wireRegisterBroker:          func() WireMessage { return new(RegisterBroker) },
	wireBrokerRegistered:        func() WireMessage { return new(BrokerRegistered) },
	wireDescribeQuorum:          func() WireMessage { return new(DescribeQuorum) },
	wireQuorumDescribed:         func() WireMessage { return new(QuorumDescribed) },
	wireReassignPartitions:      func() WireMessage { return new(ReassignPartitions) },
	wireUnregisterBroker:        func() WireMessage { return new(UnregisterBroker) },
	wireResults:                 func() WireMessage { return new(Results) },
	wireRepairFetch:             func() WireMessage { return new(RepairFetch) },
	wireRepairFetched:           func() WireMessage { return new(RepairFetched) },
	wireRefillFetch:             func() WireMessage { return new(RefillFetch) },
	wireRefillFetched:           func() WireMessage { return new(RefillFetched) },
	wireWatchFirstFetches:       func() WireMessage { return new(WatchFirstFetches) },
	wireFirstFetchesWatched:     func() WireMessage { return new(FirstFetchesWatched) },
	wireGroupStarted:            func() WireMessage { return new(GroupStarted) },
	wireUndeleteTopicReplacing:  func() WireMessage { return &UndeleteTopic{Replaces: TopicID{1}} },
	wireReplicaFetchedOld:       func() WireMessage { return &ReplicaFetched{ArrivedBy: 1} },
	wireListGroupHolds:          func() WireMessage { return new(ListGroupHolds) },
	wireGroupHoldsListed:        func() WireMessage { return new(GroupHoldsListed) },
	wireFollowerDiskFull:        func() WireMessage { return new(FollowerDiskFull) },
	wireDiskRoom:                func() WireMessage { return new(DiskRoom) },
	wireLeaderIdle:              func() WireMessage { return new(LeaderIdle) },
	wireWakeFollower:            func() WireMessage { return new(WakeFollower) },
	wireSenderLeads:             func() WireMessage { return new(SenderLeads) },
	wireWriteTxnMarker:          func() WireMessage { return new(WriteTxnMarker) },
	wireTxnMarkerWritten:        func() WireMessage { return new(TxnMarkerWritten) },
	wireVerifyTxn:               func() WireMessage { return new(VerifyTxn) },
	wireTxnVerified:             func() WireMessage { return new(TxnVerified) },
	wireCoordinatorInactive:     func() WireMessage { return new(CoordinatorInactive) },
	wireAssignNodeID:            func() WireMessage { return new(AssignNodeID) },
	wireNodeIDAssigned:          func() WireMessage { return new(NodeIDAssigned) },
	wireReplicaFetchedGaps:      func() WireMessage { return &ReplicaFetched{Gaps: true} },
	wireCommitOffsets:           func() WireMessage { return new(CommitOffsets) },
	wireOffsetsCommitted:        func() WireMessage { return new(OffsetsCommitted) },
	wireFetchOffsets:            func() WireMessage { return new(FetchOffsets) },
	wireOffsetsFetched:          func() WireMessage { return new(OffsetsFetched) },
	wireReadHighWatermark:       func() WireMessage { return new(ReadHighWatermark) },
	wireHighWatermarkRead:       func() WireMessage { return new(HighWatermarkRead) },
	wireStreamRequest:           func() WireMessage { return new(StreamRequest) },
	wireFindNATSRoute:           func() WireMessage { return new(FindNATSRoute) },
	wireNATSRouteFound:          func() WireMessage { return new(NATSRouteFound) },
	wireFindNATSAddresses:       func() WireMessage { return new(FindNATSAddresses) },
	wireNATSAddressesFound:      func() WireMessage { return new(NATSAddressesFound) },
	wireReadStream:              func() WireMessage { return new(ReadStream) },
	wireStreamRead:              func() WireMessage { return new(StreamRead) },
	wireStreamResponse:          func() WireMessage { return new(StreamResponse) },
	wireLoadStreamState:         func() WireMessage { return new(LoadStreamState) },
	wireStreamStateLoaded:       func() WireMessage { return new(StreamStateLoaded) },
	wireSaveStreamState:         func() WireMessage { return new(SaveStreamState) },
	wireStreamStateSaved:        func() WireMessage { return new(StreamStateSaved) },
	wireCreateACLs:              func() WireMessage { return new(CreateACLs) },
	wireDeleteACLs:              func() WireMessage { return new(DeleteACLs) },
	wireACLsDeleted:             func() WireMessage { return new(ACLsDeleted) },
	wireAlterSCRAMCredentials:   func() WireMessage { return new(AlterSCRAMCredentials) },
	wireAlterDelegationToken:    func() WireMessage { return new(AlterDelegationToken) },
	wireAlterClientQuotas:       func() WireMessage { return new(AlterClientQuotas) },
	wireGreeting:                func() WireMessage { return new(Greeting) },
	wireStamp:                   func() WireMessage { return new(Stamp) },
	wireFindEpochStart:          func() WireMessage { return new(FindEpochStart) },
	wireEpochStartFound:         func() WireMessage { return new(EpochStartFound) },
	wireFindTxnOutcome:          func() WireMessage { return new(FindTxnOutcome) },
	wireTxnOutcomeFound:         func() WireMessage { return new(TxnOutcomeFound) },
	wireRegisterBrokerLost:      func() WireMessage { return &RegisterBroker{Lost: []PartitionID{}} },
	wireRecordElectionBase:      func() WireMessage { return new(RecordElectionBase) },
	wireElectionBaseRecorded:    func() WireMessage { return new(ElectionBaseRecorded) },
	wireAlterSCRAMCredentialsBy: func() WireMessage { return &AlterSCRAMCredentials{By: &Login{}} },
	wireAlterDelegationTokenBy:  func() WireMessage { return &AlterDelegationToken{By: &Login{}} },
	wireReadSchemas:             func() WireMessage { return new(ReadSchemas) },
	wireSchemasRead:             func() WireMessage { return new(SchemasRead) },
	wireChangeSchemas:           func() WireMessage { return new(ChangeSchemas) },
	wireSchemasChanged:          func() WireMessage { return new(SchemasChanged) },
	wireCommitTier:              func() WireMessage { return new(CommitTier) },
	wireTierCommitted:           func() WireMessage { return new(TierCommitted) },
	wireReplicaFetchedProducers: func() WireMessage { return &ReplicaFetched{Producers: []byte{}} },
	wireBeginRestore:            func() WireMessage { return new(BeginRestore) },
	wireFinishRestore:           func() WireMessage { return new(FinishRestore) },
	wireReadStreamIndex:         func() WireMessage { return new(ReadStreamIndex) },
	wireStreamIndexRead:         func() WireMessage { return new(StreamIndexRead) },
	wireShareOffer:              func() WireMessage { return new(ShareOffer) },
	wireShareResult:             func() WireMessage { return new(ShareResult) },
	wireRegisterShareTopic:      func() WireMessage { return new(RegisterShareTopic) },
	wireShareTopicRegistered:    func() WireMessage { return new(ShareTopicRegistered) },
	wireLookUpShareTopics:       func() WireMessage { return new(LookUpShareTopics) },
	wireShareTopicsLookedUp:     func() WireMessage { return new(ShareTopicsLookedUp) },
	wireResetShare:              func() WireMessage { return new(ResetShare) },
	wireDescribeShare:           func() WireMessage { return new(DescribeShare) },
	wireShareDescribed:          func() WireMessage { return new(ShareDescribed) },
	wireInspectShare:            func() WireMessage { return &DescribeShare{Inspect: true} },
	wireShareInspected:          func() WireMessage { return &ShareDescribed{Inspected: true} },
	wireChangeShare:             func() WireMessage { return new(ChangeShare) },
	wireShareChanged:            func() WireMessage { return new(ShareChanged) },
	wireWriteDeadLetters:        func() WireMessage { return new(WriteDeadLetters) },
	wireNoteAccounts:            func() WireMessage { return new(NoteAccounts) },
	wireSetQueueTopics:          func() WireMessage { return new(SetQueueTopics) },
	wirePermitRemoval:           func() WireMessage { return new(PermitRemoval) },
	wireRemovalPermitted:        func() WireMessage { return new(RemovalPermitted) },
	wireCheckShareMember:        func() WireMessage { return new(CheckShareMember) },
	wireShareMemberChecked:      func() WireMessage { return new(ShareMemberChecked) },
	wireReleaseShareMember:      func() WireMessage { return new(ReleaseShareMember) },
	wireFindShareMembers:        func() WireMessage { return new(FindShareMembers) },
	wireShareMembersFound:       func() WireMessage { return new(ShareMembersFound) },
	wireRelayAcknowledgements:   func() WireMessage { return new(RelayAcknowledgements) },
	wireSetMirror:               func() WireMessage { return new(SetMirror) },
	wireSetMirrorWithGroups:     func() WireMessage { return &SetMirror{Mirror: Mirror{CopiedGroups: []string{}}} },
	wireSetMirrorWithReports:    func() WireMessage { return &SetMirror{Mirror: Mirror{Reports: []string{}}} },
	wireAlterMirrorTopics:       func() WireMessage { return new(AlterMirrorTopics) },
	wireCommitMirrorCut:         func() WireMessage { return new(CommitMirrorCut) },
	wireProbeDisk:               func() WireMessage { return new(ProbeDisk) },
	wireDiskReport:              func() WireMessage { return new(DiskReport) },
	wireLinkDown:                func() WireMessage { return new(LinkDown) },
	wirePing:                    func() WireMessage { return new(Ping) },
	wirePong:                    func() WireMessage { return new(Pong) },
	wireDeleteTopicsBy:          func() WireMessage { return &DeleteTopics{Purge: PurgeOnRequest} },
	wireUndeleteTopic:           func() WireMessage { return new(UndeleteTopic) },
	wireTopicUndeleted:          func() WireMessage { return new(TopicUndeleted) },
	wirePingReport:              func() WireMessage { return new(PingReport) },

	wireReassignPartitionsPlacement: func() WireMessage { return &ReassignPartitions{Placement: MarkExplicit} },
	wireReplicaFetchAhead:           func() WireMessage { return &ReplicaFetch{AheadBytes: 1} },
	wireReplicaFetchedAhead:         func() WireMessage { return &ReplicaFetched{Ahead: &Ahead{}} },
}

// AppendWireMessage appends a message's bytes to b. It fails only for nil.
func AppendWireMessage(b []byte, m WireMessage) ([]byte, error) {
	b, raw, err := AppendWireHead(b, m)
	return append(b, raw...), err
}

// AppendWireHead appends a message's bytes to b, except for the raw ones at its end. Those it
// returns as they are in the message, without a copy. It fails only for nil.
func AppendWireHead(b []byte, m WireMessage) (head, raw []byte, err error) {
	if m == nil {
		return b, nil, errNoMessage
	}
	c := new(codec)
	c.encode(append(slices.Grow(b, headCapacity), byte(m.tag())), m)
	if c.err != nil {
		return b, nil, fmt.Errorf("message: a %T cannot be written: %w", m, c.err)
	}
	return c.out, c.tail, nil
}

// DecodeWireMessage decodes the one message that is all of b. Raw bytes of the message are a part
// of b. An unknown or invalid message is an error.
func DecodeWireMessage(b []byte) (WireMessage, error) {
	if len(b) == 0 {
		return nil, errNoMessage
	}
	if int(b[0]) >= len(newWireMessage) || newWireMessage[b[0]] == nil {
		return nil, fmt.Errorf("message: unknown message tag %d: start the newer program on every node", b[0])
	}
	m := newWireMessage[b[0]]()
	c := new(codec)
	c.decode(b[1:], m)
	if c.err != nil {
		return nil, fmt.Errorf("message: a %T cannot be read: %w", m, c.err)
	}
	return m, nil
}
