package kafka

import (
	"net"
	"os"
	"syscall"
	"testing"
)

func TestAnUnreadableLogIsNoCrashOfTheClient(t *testing.T) {
	for cause, want := range map[error]bool{
		syscall.EPIPE: true, syscall.ECONNRESET: true, os.ErrDeadlineExceeded: true,
		syscall.EIO: false, os.ErrClosed: false, os.ErrNotExist: false, net.ErrClosed: false,
	} {
		if got := isClientGone(&net.OpError{Op: "write", Err: cause}); got != want {
			t.Errorf("%v: the client is gone: %v", cause, got)
		}
	}
}
