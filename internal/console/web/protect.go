package web

import (
	"net/http"
)

// ownContents returns what the cluster keeps in a topic of its own; empty for any other topic.
func ownContents(topic string) string {
	switch topic {
	case "_schemas":
		return "the registry's schemas. Without them records cannot be decoded, and their IDs would be given out again"
	case "__consumer_offsets":
		return "the members and the committed offsets of all groups"
	case "__transaction_state":
		return "the state of all transactions"
	case "__share_group_state":
		return "what share groups have acknowledged"
	case "__stream_state":
		return "the state of JetStream's streams and consumers"
	case "__cluster_metadata":
		return "its metadata"
	}
	return ""
}

// ProtectOwnTopic returns the refusal of a change that could damage one of the cluster's own
// topics. It is nil for other topics.
func ProtectOwnTopic(topic string) error {
	if contents := ownContents(topic); contents != "" {
		return Errorf(http.StatusConflict, "The console does not do this to %s. It is the cluster's own topic, and holds %s.", topic, contents)
	}
	return nil
}

// Partly returns the error of a change of several items, of which done have succeeded. what
// completes "2 of 3", such as "partitions are reset".
func Partly(done, all int, what string, err error) error {
	if err == nil || done == 0 {
		return err
	}
	return Errorf(StatusOf(err), "Only %d of %d %s. The first failure: %v.", done, all, what, err)
}
