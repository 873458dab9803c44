package admin

// Tiers are the bytes of a partition of a tiered topic, without further replicas. Records that are
// uploaded and still on disk count in both tiers.
type Tiers struct {
	// Local is the size of the leader's replica, or of another if no leader has answered; -1: unknown.
	Local  int64 `json:"local_bytes"`
	Remote int64 `json:"remote_bytes"`
	// Waiting is the part of Local that waits for an upload.
	Waiting int64 `json:"waiting_bytes"`
}

// Tiers returns the sum of the partitions whose tiers are known; nil if there are none.
func (t *Topic) Tiers() (sum *Tiers) {
	for i := range t.Logs {
		one := t.Logs[i].Tiers
		if one == nil {
			continue
		}
		if sum == nil {
			sum = new(Tiers)
		}
		sum.Local += max(one.Local, 0)
		sum.Remote += one.Remote
		sum.Waiting += one.Waiting
	}
	return sum
}
