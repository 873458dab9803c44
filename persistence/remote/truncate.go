package remote

import (
	"encoding/binary"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// Truncate returns the next version of a tier, with only the objects that end at or below an
// offset. If none does, the tier starts and ends at 0. It writes nothing, since the last object
// that stays has the manifest of the others.
func Truncate(store logview.Store, t *logview.Tier, end int64) (logview.Tier, error) {
	var last Entry
	var bytes int64
	err := Walk(store, t, func(e Entry) error {
		if e.Next > end {
			return errStop
		}
		last = e
		bytes += e.Bytes
		return nil
	})
	if err != nil && err != errStop {
		return logview.Tier{}, err
	}
	if bytes == 0 {
		return logview.Tier{Version: t.Version + 1, LastEpoch: -1}, nil
	}
	after := logview.Tier{Version: t.Version + 1, Start: t.Start, End: last.Next, LastEpoch: last.LastEpoch,
		Bytes: bytes, OldestMillis: t.OldestMillis}
	// No pointer has the checksum of that manifest, but the object's trailer covers it.
	object, _, err := ReadObject(store, last, nil)
	if err != nil {
		return logview.Tier{}, err
	}
	trailer := int64(len(object)) - trailerBytes
	length := int64(binary.BigEndian.Uint32(object[trailer+8:]))
	if length > trailer {
		return logview.Tier{}, last.damaged(ErrMalformed)
	}
	data := object[trailer-length : trailer]
	after.Manifest = logview.Section{Object: last.Section.Object, Position: trailer - length, Length: length,
		CRC: checksum(data)}
	_, err = DecodeManifest(&after, data)
	return after, err
}
