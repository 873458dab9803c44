package memory

import (
	"os"
	"sync"
)

const ballastMax = 48 << 20

// ballast is never read or written, so it is not resident. It counts as live memory all the same.
//
//lint:ignore U1000 it only has to exist
var ballast []byte

// AddBallast lets a small heap grow further before garbage is collected, unless GOGC is set. Call
// it after SetLimit.
//
// A busy server may have only 10 MB of live memory. Without ballast it collects four times a second
// then, and each collection delays requests by milliseconds. The runtime has no setting for this.
func AddBallast() { addBallast() }

var addBallast = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		ballast = make([]byte, min(ballastMax, Limit()/32))
	}
})
