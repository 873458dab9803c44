//go:build integration

package differential

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestDifferenceFindsFaults checks that difference detects every fault that the tests look for.
func TestDifferenceFindsFaults(t *testing.T) {
	sent := []stored{
		{offset: 0, time: now, key: []byte("k"), value: []byte{}, headers: []kmsg.Header{{Key: "h", Value: []byte("x")}, {Key: "i"}}},
		{offset: 1, time: now, value: make([]byte, 100)},
		{offset: 2, time: now, key: []byte{}},
	}
	if why := difference(slices.Clone(sent), sent, 2); why != "" {
		t.Errorf("equal records differ: %s", why)
	}
	for fault, spoil := range map[string]func(found []stored) []stored{
		"a record is missing": func(f []stored) []stored { return f[:2] },
		"a record too many":   func(f []stored) []stored { return append(f, stored{offset: 3}) },
		"the order": func(f []stored) []stored {
			f[0], f[1] = f[1], f[0]
			return f
		},
		"an offset": func(f []stored) []stored {
			f[2].offset++
			return f
		},
		"a time": func(f []stored) []stored {
			f[1].time--
			return f
		},
		"a key": func(f []stored) []stored {
			f[0].key = []byte("K")
			return f
		},
		"null and empty keys": func(f []stored) []stored {
			f[1].key = []byte{}
			return f
		},
		"null and empty value": func(f []stored) []stored {
			f[0].value = nil
			return f
		},
		"a long value": func(f []stored) []stored {
			f[1].value = append(make([]byte, 99), 1)
			return f
		},
		"the order of headers": func(f []stored) []stored {
			f[0].headers = []kmsg.Header{f[0].headers[1], f[0].headers[0]}
			return f
		},
		"a header is missing": func(f []stored) []stored {
			f[0].headers = f[0].headers[:1]
			return f
		},
	} {
		if difference(spoil(slices.Clone(sent)), sent, 2) == "" {
			t.Errorf("%s: the fault was not found", fault)
		}
	}
}

// TestKindsDifferFromUsual checks that every other kind of batch differs from the usual one. So a
// kind that must be refused is really broken.
func TestKindsDifferFromUsual(t *testing.T) {
	for _, k := range kinds[1:] {
		records := randomRecords(rand.New(rand.NewPCG(1, 1)))
		usual := kinds[0].batch(rand.New(rand.NewPCG(2, 2)), 0, records)
		if slices.Equal(k.batch(rand.New(rand.NewPCG(2, 2)), 0, records), usual) {
			t.Errorf("%s: the batch equals the usual one", k.name)
		}
	}
}
