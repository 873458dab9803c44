package check

// Invariants of worlds whose faults last.
var (
	MajorityServes = invariant("majority-serves",
		"While the faults of a minority last, every client is served within the bound, wherever it began.")
	EnoughReplicasServe = invariant("enough-replicas-serve",
		"If enough replicas are alive and caught up, writes resume within the bound, whoever is fenced or on probation.")
	RoomToMakeRoom = invariant("room-to-make-room",
		"With full disks, nodes start, consumers read and commit, and a deletion lets writes go on within the bound.")
	SlowDiskSetsNoPace = invariant("slow-disk-sets-no-pace",
		"After the bound, writes do not wait for a disk that is far slower than the others.")
	SlowFollowerStepsAside = invariant("slow-follower-steps-aside",
		"A follower that is far slower than its peers leaves the ISR and stays out, and no other replica leaves.")
	NeededReplicaStays = invariant("needed-replica-stays",
		"A sick node leaves no ISR that would fall below min.insync.replicas or min.insync.racks.")
	NoFalseAlarm = invariant("no-false-alarm",
		"When all disks are equally slow, clients are served, and no leader, ISR or controller changes.")
	ProbationGrows = invariant("probation-grows", "A node whose links keep failing is not readmitted every time.")
)

// AckedEnd returns the offset after the last acknowledged batch.
func (p *Partition) AckedEnd() int64 { return p.ackedEnd }
