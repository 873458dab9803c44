package access

import "testing"

func TestRemoteAddress(t *testing.T) {
	for remote, want := range map[string]string{
		"192.0.2.1:9092":          "192.0.2.1",
		"[::ffff:192.0.2.1]:9092": "192.0.2.1",
		"[fe80:0::1%eth0]:9092":   "fe80::1",
		"pipe":                    "invalid IP",
	} {
		if got := RemoteAddress(remote).String(); got != want {
			t.Errorf("%s has the address %s, want %s", remote, got, want)
		}
	}
}
