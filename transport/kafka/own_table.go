package kafka

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// The needs of the rows below. Backups and restores ask for the right that lets a client change
// passwords and access rules, and so have any other.
var (
	toAlterCluster = needs{right: kmsg.ACLOperationAlter}
	toSeeMirrors   = needs{right: kmsg.ACLOperationDescribe, mirrors: true}
	toAlterMirrors = needs{right: kmsg.ACLOperationAlter, mirrors: true}
	toSeeNode      = needs{right: kmsg.ACLOperationDescribe, quiet: true, withoutLease: true}
	leaseOnly      = needs{right: noRight}
	noNeeds        = needs{right: noRight, withoutLease: true}
)

// ownTags is the table of Troupe's own requests. Its order is part of the protocol: of several tags
// in a request, or operations in a query, the first one here is served.
var ownTags = []ownTag{
	{
		tag: protocol.RestoreTag, query: reflect.TypeFor[restoring.Query](), bytesMax: restoring.QueryBytesMax,
		toDecode: toAlterCluster, refuse: refuseRestore,
		operations: []ownOperation{
			{name: "Status", needs: toAlterCluster, handle: typed(restoreQuery.status)},
			{name: "Rights", needs: toAlterCluster, handle: typed(restoreQuery.checkRights)},
			{name: "TakeOver", needs: toAlterCluster, audit: takeOverText, handle: typed(restoreQuery.takeOver)},
			{name: "Begin", needs: toAlterCluster, handle: typed(restoreQuery.begin)},
			{name: "Append", needs: toAlterCluster, handle: typed(restoreQuery.append)},
			{name: "State", needs: toAlterCluster, handle: typed(restoreQuery.saveState)},
			{name: "Share", needs: toAlterCluster, handle: typed(restoreQuery.saveShare)},
			{name: "Users", needs: toAlterCluster, handle: typed(restoreQuery.addUsers)},
			{name: "DeletedUsers", needs: toAlterCluster, handle: typed(restoreQuery.markDeleted)},
			{name: "Finish", needs: toAlterCluster, handle: typed(restoreQuery.finish)},
			{name: anyQuery, needs: toAlterCluster, handle: refuseUnknown},
		},
	},
	{
		tag: protocol.BackupTag, query: reflect.TypeFor[cut.Query](), bytesMax: cut.QueryBytesMax,
		toDecode: toAlterCluster, refuse: refuseBackup, undecodable: "The query is too long, or no JSON.",
		operations: []ownOperation{
			{name: "Metadata", needs: toAlterCluster, handle: typed(backupQuery.metadata)},
			{name: "Bounds", needs: toAlterCluster, handle: typed(backupQuery.bounds)},
			{name: "Hold", needs: toAlterCluster, handle: typed(backupQuery.hold)},
			{name: "Pause", needs: toAlterCluster, handle: typed(backupQuery.pause)},
			{name: "Resume", needs: toAlterCluster, handle: typed(backupQuery.resume)},
			{name: anyQuery, needs: toAlterCluster, handle: refuseUnknown},
		},
	},
	{
		tag: protocol.MirrorTag, query: reflect.TypeFor[protocol.MirrorQuery](), bytesMax: mirrorJobBytesMax,
		toDecode: noNeeds, refuse: refuseMirrorQuery,
		operations: []ownOperation{
			{name: "Job", needs: toAlterMirrors, atLeader: true, audit: mirrorJobText, handle: typed(onMirrorJob)},
			{name: "Status", needs: toSeeMirrors, atLeader: true, handle: typed(onMirrorStatus)},
			{name: anyQuery, needs: noNeeds, handle: refuseUnknown},
		},
	},
	{
		tag: protocol.MirroringTag, query: reflect.TypeFor[mirroring.Query](), bytesMax: mirroring.QueryBytesMax,
		toDecode: toSeeMirrors, refuse: refuseMirrorStep,
		operations: []ownOperation{
			{name: "Cut", needs: toSeeMirrors, atLeader: true, handle: typed(mirrorStep.cut)},
			{name: "Takeover", needs: toSeeMirrors, handle: typed(onTakeover)},
			{name: "Set", needs: toAlterMirrors, handle: typed(mirrorStep.setMirror)},
			{name: "Topics", needs: toAlterMirrors, handle: typed(mirrorStep.alterTopics)},
			{name: "CommitCut", needs: toAlterMirrors, handle: typed(mirrorStep.commitCut)},
			{name: "Progress", needs: toAlterMirrors, handle: typed(mirrorStep.progress)},
			{name: "States", needs: toAlterMirrors, handle: typed(mirrorStep.takeStateSteps)},
			{name: "Appends", needs: toAlterMirrors, handle: typed(mirrorStep.appendAll)},
			{name: "Rights", needs: toSeeMirrors, handle: typed(onMirrorRights)},
			{name: "Accounts", needs: toAlterCluster, handle: typed(onMirrorAccounts)},
			{name: "Credentials", needs: toAlterCluster, handle: typed(onMirrorCredentials)},
			{name: anyQuery, needs: toAlterMirrors, handle: refuseUnknown},
		},
	},
	{
		tag: access.QueryTag, query: reflect.TypeFor[access.Query](), bytesMax: access.QueryBytesMax,
		toDecode: noNeeds, refuse: refuseRulesQuery,
		operations: []ownOperation{
			{name: "Check", needs: toAlterCluster, handle: typed(rulesQuery.check)},
			{name: "Reader", needs: needs{right: kmsg.ACLOperationDescribe}, handle: typed(rulesQuery.findSubjectDeny)},
			// These replies are only about the client's own login.
			{name: "ACLs", needs: noNeeds, handle: typed(rulesQuery.listACLs)},
			{name: "Quotas", needs: noNeeds, handle: typed(rulesQuery.listQuotas)},
			{name: "Decide", needs: noNeeds, handle: typed(rulesQuery.decide)},
			{name: anyQuery, needs: noNeeds, handle: refuseUnknown},
		},
	},
	{
		tag: protocol.VitalsTag, query: reflect.TypeFor[vitals.Query](), bytesMax: vitals.QueryBytesMax,
		toDecode: noNeeds, refuse: refuseVitals, isIgnored: lacksVitals, combines: true,
		operations: []ownOperation{
			{name: "Report", needs: toSeeNode, handle: typed(onVitals)},
			{name: "Node", needs: toSeeNode, handle: typed(onVitals)},
			{name: "Users", needs: toSeeNode, handle: typed(onVitals)},
			{name: "Sizes", needs: toSeeNode, handle: typed(onVitals)},
			{name: "Tiers", needs: toSeeNode, handle: typed(onVitals)},
			{name: "Topic", needs: noNeeds, describes: kmsg.ACLResourceTypeTopic, handle: typed(onVitals)},
			{name: "ClientsOf", needs: toSeeNode, describes: kmsg.ACLResourceTypeTopic, handle: typed(onVitals)},
			{name: "Group", needs: noNeeds, describes: kmsg.ACLResourceTypeGroup, handle: typed(onVitals)},
			// These lists have only the topics and groups that the client may describe.
			{name: "Trends", needs: noNeeds, handle: typed(onVitals)},
			{name: "WaitsOf", needs: noNeeds, handle: typed(onVitals)},
			{name: "Partitions", needs: noNeeds, handle: typed(onVitals)},
			// These have other users only for a client that may describe the cluster.
			{name: "Usage", needs: noNeeds, handle: typed(onVitals)},
			{name: "Throttles", needs: noNeeds, handle: typed(onVitals)},
			{name: anyQuery, needs: noNeeds, handle: typed(onVitals)},
		},
	},
	{
		tag: protocol.QueueChangeTag, query: reflect.TypeFor[protocol.QueueChange](), bytesMax: queueChangeBytesMax,
		toDecode: noNeeds, refuse: refuseQueueChange,
		operations: []ownOperation{
			// The handler checks the rights on the group and its topics.
			{name: "Action", needs: leaseOnly, handle: typed(onQueueChange)},
			{name: anyQuery, needs: noNeeds, handle: refuseUnknown},
		},
	},
	{
		tag: protocol.BudgetsTag, query: reflect.TypeFor[protocol.BudgetQuery](), bytesMax: budgetQueryBytesMax,
		toDecode: noNeeds, refuse: refuseBudgetQuery,
		operations: []ownOperation{
			// The reply has only the budgets that the client may see.
			{name: "List", needs: leaseOnly, handle: typed(onListBudgets)},
			{name: anyQuery, needs: noNeeds, handle: refuseUnknown},
		},
	},
	{
		tag: protocol.DeletedTopicsTag, query: reflect.TypeFor[protocol.DeletedQuery](), bytesMax: deletedQueryBytesMax,
		toDecode: noNeeds, refuse: refuseDeletedQuery,
		operations: []ownOperation{
			{name: "Undelete", needs: toAlterCluster, handle: typed(onUndelete)},
			// These replies have only the topics that the client may describe.
			{name: "List", needs: leaseOnly, handle: typed(onListDeleted)},
			{name: "Measure", needs: leaseOnly, handle: typed(onMeasureDeleted)},
			{name: "Retention", needs: noNeeds, handle: typed(onDeletedRetention)},
			{name: anyQuery, needs: noNeeds, handle: refuseUnknown},
		},
	},
	{
		tag: protocol.BlocksTag, query: reflect.TypeFor[protocol.BlockQuery](), bytesMax: blockQueryBytesMax,
		toDecode: noNeeds, refuse: refuseBlockQuery,
		operations: []ownOperation{
			{name: "Set", needs: toAlterCluster, handle: typed(onSetBlock)},
			{name: "Lift", needs: toAlterCluster, handle: typed(onLiftBlock)},
			{name: "List", needs: needs{right: kmsg.ACLOperationDescribe}, handle: typed(onListBlocks)},
			{name: "Find", needs: needs{right: kmsg.ACLOperationDescribe, quiet: true}, handle: typed(onFindBlocked)},
			{name: "Check", needs: leaseOnly, handle: typed(onCheckBlock)},
			{name: anyQuery, needs: noNeeds, handle: refuseUnknown},
		},
	},
}
