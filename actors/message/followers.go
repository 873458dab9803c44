package message

import "time"

// DescribeFollowers asks a partition on the same node how far its followers are.
// FollowersDescribed answers it.
type DescribeFollowers struct{}

// FollowersDescribed has no followers if the replica does not lead.
type FollowersDescribed struct{ Followers []FollowerLag }

// FollowerLag is how far a follower is behind.
type FollowerLag struct {
	Node NodeID
	// Lag is the number of offsets below the high watermark that it lacks. It is an estimate if it
	// has not fetched from this leader yet.
	Lag int64
	// SinceFetch is the time since its last fetch; 0: it has not fetched from this leader.
	SinceFetch time.Duration
}
