package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
)

// auditMirror adds a change for the mirror, and one for each ACL that it adds or removes. All have
// one result.
func auditMirror(r *Request, m *message.SetMirror) {
	if m.Remove {
		r.auditCluster("delete the mirror %s, with its copies=%t", m.Mirror.Name, m.WithTopics)
		return
	}
	r.auditCluster("store version %d of the mirror %s of the cluster %s", m.Mirror.Version, m.Mirror.Name, m.Mirror.SourceCluster)
	code := r.changes[len(r.changes)-1].code
	if m.Mirror.Version == 1 { // it changes no ACL
		return
	}
	var before []message.ACL
	if stored := r.Image.Mirror(m.Mirror.Name); stored != nil {
		before = stored.ACLs
	}
	auditOnlyIn := func(verb string, isRemoval bool, these, others []message.ACL) {
		shared := make(map[message.ACL]bool, len(others))
		for _, a := range others {
			shared[a] = true
		}
		for _, a := range these {
			if !shared[a] && r.Image.HasACL(&a) == isRemoval {
				r.auditChange(kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, message.ClusterResource, verb+" the rule "+access.Text(&a), code)
			}
		}
	}
	auditOnlyIn("add", false, m.Mirror.ACLs, before)
	auditOnlyIn("remove", true, before, m.Mirror.ACLs)
}

var mirrorTopicChanges = map[message.MirrorTopicOp]string{
	message.MirrorCreate:    "create the topic as a copy",
	message.MirrorAdopt:     "make the topic a copy",
	message.MirrorRejoin:    "make the topic a copy",
	message.MirrorFollow:    "follow the settings and partitions of the source",
	message.MirrorStop:      "stop or resume the copy",
	message.MirrorComplete:  "note the progress of the copy",
	message.MirrorStartOver: "empty partitions of the copy",
	message.MirrorPromote:   "promote the copy",
}

// auditMirrorTopics leaves out a request that only notes progress.
func auditMirrorTopics(r *Request, m *message.AlterMirrorTopics) {
	isRoutine := !slices.ContainsFunc(m.Topics, func(t message.MirrorTopicChange) bool { return t.Op != message.MirrorComplete })
	auditEach(m.Topics, isRoutine, func(t message.MirrorTopicChange) {
		r.auditTopic(kmsg.ACLOperationAlter, t.Name, "mirror "+m.Mirror+": "+mirrorTopicChanges[t.Op])
	})
}
