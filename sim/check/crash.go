package check

// Invariants of a start after a crash.
var (
	RestartIsBounded = invariant("restart-is-bounded",
		"After a quiet time, a node that was killed reads no more of its logs than its one budget allows.")
	RecoveryIsNoSickness = invariant("recovery-is-no-sickness",
		"A disk that is slow only while its node recovers causes no probation.")
	RecoveryHidesNothing = invariant("recovery-hides-nothing",
		"A disk that hangs during a recovery, or stays slow after it, causes a probation within the bound.")
)
