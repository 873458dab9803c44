// Package objstore has object stores in memory and in a directory, and the claim by which a cluster
// keeps others out of its store. Packages s3, azblob and gcs have the cloud stores, and package
// storeurl opens a URL.
//
// # Names below the prefix
//
//	topics/TOPICID/PARTITION/BASE-LEADEREPOCH-VERSION-NONCE   records (package remote)
//	claims/GENERATION/CLUSTER/MARK   which cluster may write and delete
//	claims/probe-NODE                empty; a node writes it to test the store
//	claims/start-NODE                the node's last process
//	claims/index                     a checksum of the cluster's id, and an index of its metadata
//	claims/copied                    marks that a copy of the cluster was found
//	backups/, pins/, holds/, drafts/, clock/   backups, and the objects that they keep
//
// # Copies of a cluster
//
// Troupe detects a copy on the same store in two ways:
//
//   - Nodes record their metadata position in the store at startup, and once a minute while
//     uploading. A copy notices that its metadata is older.
//   - Each node records its start in the store, and reads that record every 15 seconds. The
//     original notices a start that is not its own. To give it time, a node deletes nothing for 45
//     seconds after it has recorded a restart. A remote.storage.collect.interval.ms below one
//     minute shortens both times.
//
// The claim costs a node that uploads two listings and one PUT a minute. The detection of copies
// costs each node of a cluster with objects four GETs a minute.
//
// # Failures
//
// A store that is down or slow, or an endpoint that is not an object store, delays a start by at
// most 3 s, with a warning. A refused request is reported however many others succeed. The report
// ends about a minute after the cause does, or for a deletion with the next
// remote.storage.collect.interval.ms.
package objstore
