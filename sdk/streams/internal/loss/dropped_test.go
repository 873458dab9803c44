package loss

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"google.golang.org/protobuf/types/known/durationpb"
)

func TestDropped(t *testing.T) {
	type object = map[string]any
	for _, c := range []struct {
		stored, again any
		want          string
	}{
		{object{"a": 1, "b": 2}, object{"a": 1, "b": 2}, ""},
		{object{"a": 1}, object{"a": 1, "b": 0}, ""},
		{object{"a": 1, "b": 2}, object{"a": 1}, "b"},
		{object{"a": 1, "b": 1}, object{"a": 1}, "b"},
		{object{"a": 1, "b": 0, "c": "", "d": nil, "e": object{"f": []int{0}}, "g": time.Time{}}, object{"a": 1}, ""},
		{object{"Sum": 5}, object{"Tot": 0}, "Sum"},
		{object{"Sum": 5}, object{"Total": 5}, ""},
		{object{"old": object{"a": 1, "b": 2}}, object{"new": object{"a": 1}}, "old"},
		{[]object{{"a": 1}, {"a": 1, "b": true}}, []object{{"a": 1}, {"a": 1}}, "1.b"},
		{object{"top": []int{1, 2, 3}}, object{"top": []int{1, 2}}, "top.2"},
		{map[int]object{7: {"a": "x"}}, map[int]object{7: {}}, "7.a"},
		{object{"a": 1.5}, object{"a": "1.5"}, ""},
	} {
		for _, marshal := range []func(any) ([]byte, error){json.Marshal, msgpack.Marshal} {
			stored, _ := marshal(c.stored)
			again, _ := marshal(c.again)
			if got := Dropped(stored, again, Parse); got != c.want {
				t.Errorf("%q and %q: got %q, want %q", stored, again, got, c.want)
			}
		}
	}
	for _, other := range []string{"a;b", "\x81\x91\x01\x01", "\xdd\x00\x00\xff\xff", ""} {
		if Dropped([]byte(`{"a":1}`), []byte(other), Parse)+Dropped([]byte(other), []byte("{}"), Parse) != "" {
			t.Errorf("%q is compared, although its format is unknown", other)
		}
	}
}

func TestOnlyTypesWithFieldsAreChecked(t *testing.T) {
	for goType, want := range map[reflect.Type]bool{
		reflect.TypeFor[map[string][]*visible](): true,
		reflect.TypeFor[[]string]():              false,
		reflect.TypeFor[*durationpb.Duration]():  false,
	} {
		if HasFields(goType) != want {
			t.Errorf("%v: want %t", goType, want)
		}
	}
}
