package message

// Messages between client connections and the coordinators of share groups (KIP-932). They stay on
// their node. The coordinator has a group's members and knows its topics. The state of the records
// is at the leaders of the partitions (share_wire.go).

// ShareTopicsMax is the most topics that a member subscribes to, and in which a group has state.
const ShareTopicsMax = 1000

// ShareGroupHeartbeat joins a share group, stays in it, or leaves it.
// ConsumerGroupHeartbeatResponse answers it.
type ShareGroupHeartbeat struct {
	Origin
	Group, Member  string
	MemberEpoch    int32
	Rack           string   // empty: not given
	Topics         []string // nil: not given
	ClientID, Host string
	// Readable are those of Topics that the member may read.
	Readable []string
}

// DescribeShareGroups asks for the members of share groups. ConsumerGroupsDescribed answers it.
type DescribeShareGroups struct{ Groups []string }

// SharePurpose is why a client asks for the topics of a share group.
type SharePurpose int8

// The purposes. A reset and a deletion need a group without members.
const (
	ToDescribeShare SharePurpose = iota
	ToResetShare                 // it creates the group if there is none
	ToDeleteShare
	// ToStartShare makes partitions without state begin at their start. It creates the group too.
	ToStartShare
)

// Creates reports whether a missing group is created for the purpose.
func (p SharePurpose) Creates() bool { return p == ToResetShare || p == ToStartShare }

// FindShareTopics asks which topics have state of a share group. ShareTopicsFound answers it.
type FindShareTopics struct {
	Origin
	Group   string
	Purpose SharePurpose
	// Add are registered first. They are for ToResetShare and ToStartShare.
	Add []TopicID
}

// ShareTopicsFound answers FindShareTopics.
type ShareTopicsFound struct {
	Problem
	Topics []TopicID
	// Deletion is for ForgetShareTopics, after ToDeleteShare.
	Deletion TopicID
}

// ForgetShareTopics reports that a share group's state is deleted in all partitions of some topics.
// ShareResult answers it, with NonEmptyGroup if the group was used since it named the Deletion.
type ForgetShareTopics struct {
	Group    string
	Deletion TopicID
	Topics   []TopicID
}

// ListShareGroups asks a coordinator for all its share groups. A coordinator that was deposed a
// moment ago still answers it.
type ListShareGroups struct{}

// ShareGroupsListed answers ListShareGroups, by name.
type ShareGroupsListed struct{ Groups []ListedShareGroup }

// ListedShareGroup is a share group with the topics in which it has state.
type ListedShareGroup struct {
	Group   string
	Members int
	Topics  []TopicID
}
