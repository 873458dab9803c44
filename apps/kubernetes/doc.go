// Package kubernetes runs a cluster as a StatefulSet: it configures each pod, and has the operator
// that restarts pods, drains nodes and keeps users up to date.
//
// Kubernetes cannot do the restarts itself. With the policy OrderedReady it starts no second pod
// before the first is ready, and no node is ready without a majority, so a cluster would neither
// form nor return from a full outage. With Parallel it stops the next pod even if another one is
// down. A preStop hook can delay a stop, but cannot refuse it. So the StatefulSet has Parallel and
// the update strategy OnDelete, and only the operator deletes outdated pods.
//
// The operator keeps its state in annotations of the StatefulSet, so it can be stopped at any time.
// Nodes start and serve without it. The number of a pod is the ID of its node.
//
// A restore and the recovery of a lost quorum are requested by name, and a ConfigMap records how
// far each name has come. A job restores, while init containers hold back the pods that would
// create topics or make backups. In a recovery, an init container holds back each node and reports
// its volume. The operator chooses the survivors, and lets one pod execute the confirmed plan.
//
// If another survivor turns up before the confirmation, there is a new plan with a new code. A
// recovery is refused while the cluster has its quorum or any pod is ready, and the nodes then only
// get a rolling restart. Its name is used up, so it has no effect in a later outage.
package kubernetes

// Annotations that the chart or the user sets on the StatefulSet.
const (
	// releaseKey identifies the values from which the StatefulSet was rendered.
	releaseKey = "troupe/release"
	// interruptKey has patterns of the topics that a restart may make unavailable.
	interruptKey = "troupe/interrupt-topics"
	// securityKey is on the pods. Nodes with different values cannot serve the same clients.
	securityKey = "troupe/security"
	// fullRestartKey is "true" if all pods may restart together when securityKey changes.
	fullRestartKey = "troupe/allow-full-restart"
	// scaleToKey requests a drain of all nodes beyond this count.
	scaleToKey = "troupe/scale-to"
)

// Annotations that the operator sets.
const (
	statusKey = "troupe/status"
	// drainedToKey is the count to which the replicas can be lowered now.
	drainedToKey = "troupe/drained-to"
	// refusalKey is why the last request of scaleToKey was refused.
	refusalKey = "troupe/scale-refused"
	// cordonedKey lists the nodes that the operator has drained. It removes or undrains no others.
	cordonedKey = "troupe/cordoned"
	// usersKey lists the users that the operator manages. It deletes no others.
	usersKey = "troupe/users"
)
