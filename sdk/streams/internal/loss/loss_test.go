package loss

import (
	"encoding/json"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"
)

type (
	hidden struct{ sum int }
	partly struct {
		Sum   int
		count int
	}
	visible struct{ Sum int }
	tagged  struct {
		Sum   int
		cache int `json:"-"`
	}
	locked struct {
		mu  *sync.Mutex
		Sum int
	}
	stamped struct {
		time.Time
		Sum int
	}
)

func verdictOf[T any](value T) string {
	var decoded T
	encoded, err := json.Marshal(value)
	if err == nil {
		err = json.Unmarshal(encoded, &decoded)
	}
	found := Find(value, decoded)
	switch {
	case err != nil:
		return err.Error()
	case found == "":
		return "kept"
	case !Possible(reflect.TypeFor[T]()):
		return "not expected"
	}
	return found
}

func TestFind(t *testing.T) {
	const total = "the unexported fields of loss.hidden are lost (sum)"
	const partial = "the unexported fields of loss.partly are lost (count)"
	for i, c := range [][2]string{
		{verdictOf(hidden{1}), total},
		{verdictOf(&hidden{1}), total},
		{verdictOf([]hidden{{}, {1}}), total},
		{verdictOf(map[string]*hidden{"a": {1}}), total},
		{verdictOf(struct{ A, B any }{}), "kept"},
		{verdictOf(struct {
			P partly
			H [1]hidden
		}{partly{1, 0}, [1]hidden{{1}}}), total},
		{verdictOf(partly{0, 1}), partial},
		{verdictOf(struct{ partly }{partly{1, 1}}), partial},
		{verdictOf(map[string]any{"a": visible{1}}), "a loss.visible in an interface comes back as a map"},
		{verdictOf([]any{int64(1<<60 + 1)}), "a int64 in an interface comes back as a float64"},
		{verdictOf(stamped{time.Unix(1, 0), 1}), "loss.stamped embeds a type that marshals itself"},
		{verdictOf(&stamped{time.Unix(1, 0), 1}), "loss.stamped embeds a type that marshals itself"},
		{verdictOf(partly{1, 0}), "kept"},
		{verdictOf([]any{1, "a", nil}), "kept"},
		{verdictOf(tagged{1, 1}), "kept"},
		{verdictOf(locked{&sync.Mutex{}, 1}), "kept"},
		{verdictOf(struct{ visible }{visible{1}}), "kept"},
		{verdictOf([]big.Int{*big.NewInt(7), {}}), "kept"},
		{verdictOf(struct {
			At      time.Time
			Sum     *big.Int
			Address netip.Addr
			Any     any
		}{time.Now(), big.NewInt(7), netip.IPv6Loopback(), nil}), "kept"},
	} {
		if !strings.HasPrefix(c[0], c[1]) {
			t.Errorf("case %d: got %q, want %q", i, c[0], c[1])
		}
	}
	if Possible(reflect.TypeFor[map[string][]struct{ At *time.Time }]()) {
		t.Error("an ordinary type would be checked")
	}
}
