// Package faults tests the real binary with faults that the simulator cannot cause. It kills and
// stops processes, fills and wipes disks, and cuts networks that it creates for this purpose. The
// number of faults is bounded, and the package stops only processes that it started. TROUPE_FULL=1
// runs all tests and rounds. The script run causes every fault and writes docs/faults.md.
package faults
