//go:build !unix

package chaos

import "time"

var processStart = time.Now()

// cpuTime estimates how long the process has had a processor: a quarter of the time, as on a busy
// machine.
func cpuTime() time.Duration { return time.Since(processStart) / 4 }
