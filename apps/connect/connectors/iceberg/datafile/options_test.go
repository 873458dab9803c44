package datafile

import "testing"

func TestEveryZstdLevelCompresses(t *testing.T) {
	for _, level := range []string{"-5", "", "3", "17", "18", "22"} {
		c, err := parseCodec("zstd", level)
		if err != nil {
			t.Fatal(err)
		}
		if page, err := c.Encode(nil, make([]byte, 1000)); err != nil || len(page) == 0 || len(page) > 100 {
			t.Errorf("level %q gives %d bytes: %v", level, len(page), err)
		}
	}
}
