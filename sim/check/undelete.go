package check

// DeletedTopicsReturn is the promise of an undelete.
var DeletedTopicsReturn = invariant("deleted-topics-return",
	"Until its time is over or a disk runs short, a deleted topic returns with its records and committed offsets.")

// IDsKeepTheirNames is the promise to clients that run through an undelete.
var IDsKeepTheirNames = invariant("ids-keep-their-names",
	"A topic id that clients have seen under one name never serves another.")

// ReadyMeansCopied is the promise to an operator who replaces nodes.
var ReadyMeansCopied = invariant("ready-means-copied",
	"A node that is ready after the loss of its disk has copied its replicas, also those of deleted topics.")
