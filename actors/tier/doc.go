// Package tier has the actors that use a node's object store: the uploader, the remote reader and
// the collector. None of them changes a partition's tier: its leader has the controller commit it.
//
// # Lost objects
//
// A replica uploads a lost object again when a read, an upload, local retention or the collector
// finds the loss.
//
// Before local retention deletes a segment, the replica checks that the objects that begin in it
// exist and are not truncated. It does not read their records.
//
//   - If an object is lost, its records and all later records stay on disk until it is back,
//     expires or is deleted with troupe topic delete-records. A replica that has only the end of an
//     object does not keep it.
//   - While the store fails, segments stay too. A full disk deletes them without the check, unless
//     the replica knows of a lost object.
//
// A partition's newest object also lists all the others. If it is lost, Troupe takes the list from
// the object before it:
//
//   - The lost records' timestamps are unknown, so a search by time fails unless an earlier record
//     matches. Retention counts their age from the next upload, or from the expiry of the object
//     before them.
//   - Until the next upload, the partition's expired objects are not deleted and its backups fail.
//   - If that object is lost too, a listing finds the newest that remains. The lost objects then
//     count as one, and a replica keeps whatever part of them it has.
//
// If uploaded records are damaged on a disk and no other replica has them, that replica deletes its
// uploaded segments at the next retention check. Readers then get them from the store.
//
// # Requests of retention
//
// Local retention costs each replica that deletes segments a GET for the manifest and for each 128
// objects, and a HEAD for each object, or a listing for more than 12. Retention costs one DELETE
// for each object, and listings of the partitions that have changed.
package tier
