package nats

import "testing"

func TestBadSizesAreErrors(t *testing.T) {
	for _, line := range []string{"LMSG a", "LMSG a -1", "LMSG a x", "HMSG a 1", "HMSG a 2 1", "HMSG a -1 1"} {
		var d decoder
		if err := d.write([]byte(line + "\r\n")); err == nil {
			t.Errorf("%q is accepted", line)
		}
	}
}
