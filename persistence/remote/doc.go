// Package remote is the format of a partition's records in an object store. It builds, reads and
// checks objects, and knows no store but logview.Store.
//
// There is one kind of object. It is written once, with one request:
//
//	+---------+-----+---------+-------+----------------+----------+---------+
//	| block 0 | ... | block n | index | pages (rarely) | manifest | trailer |
//	+---------+-----+---------+-------+----------------+----------+---------+
//
// A block is whole record batches, as they are on disk. The index lists the blocks, the leader
// epochs and the aborted transactions. The manifest lists this object and all earlier ones of the
// partition:
//
//	Tier -> manifest: [page of level 2] [page of level 1] ... [object] [object] [this object]
//	                         |                 |                 |
//	                    128 pages         128 objects          index -> block
//
// When a manifest has 128 entries of one level, the next object stores them as a page, and its
// manifest has one entry for them. So a lookup among two million objects reads at most two pages.
// A page is in a newer object than all that it lists, and objects expire from the oldest on. So the
// objects with live records hold every page that is still needed.
//
// Each pointer has the CRC-32C of what it points to, from the Tier in the metadata down to the
// blocks. That also covers offsets and leader epochs, which a batch's own checksum leaves out.
//
// # Lost objects
//
// An object's manifest and pages repeat the manifest of its predecessor, and its name links to that
// predecessor (Name.After). So only the entry of the newest object has no second copy. If that
// object is lost, later manifests list it with a placeholder: an entry whose index has the length
// 1. Reading a placeholder fails until the object is back, whose trailer then leads to its index.
//
// If more of the newest objects are lost, a listing finds the newest that remains. Later manifests
// then have one entry for all lost objects, a lost range. It is a page of level 63, and points to
// the manifest of the last lost object. It can be read once that object or its predecessor is back.
//
// # Format 1
//
// Numbers are signed varints, except for checksums and the trailer, which have 4 bytes and are
// big-endian. A list begins with its count.
//
//	index     'I', format, base offset,
//	          list of blocks: length, offsets, largest timestamp, CRC
//	          list of epochs: leader epoch, first offset - base offset
//	          list of aborts: producer id, first offset, last - first, last stable offset - first
//	manifest  'M', format,
//	or page   list of entries: level, base offset - the previous entry's next offset, offsets,
//	          bytes, largest timestamp, age, last leader epoch,
//	          bytes of the name that equal the previous entry's, length of the rest, the rest,
//	          position, length, CRC
//	trailer   length of all blocks, of the index, of the manifest, "TRO" and the format as a byte,
//	          CRC of everything after the blocks
//	pin       'P', format,
//	          list of tiers: version, start, end - start, last leader epoch, bytes, age,
//	          length of the manifest's object name, that name, position, length, CRC
//	          CRC of everything before
package remote
