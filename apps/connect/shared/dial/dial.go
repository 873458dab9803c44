// Package dial recognises the errors of connections that were never made.
package dial

import (
	"errors"
	"net"
)

// Failed reports whether an error is that of a dial. The server has then received nothing.
func Failed(err error) bool {
	op, is := errors.AsType[*net.OpError](err)
	return is && op.Op == "dial"
}
