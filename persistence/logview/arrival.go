package logview

import "time"

// ArrivalOf returns a time by which a record had arrived; now if the log knows no earlier one.
func ArrivalOf(v View, offset int64, now time.Time) time.Time {
	if log, isOnDisk := v.(InspectableView); isOnDisk && !log.IsFresh(offset, now) {
		if at, err := log.ArrivedBy(offset); err == nil {
			return at
		}
	}
	return now
}
