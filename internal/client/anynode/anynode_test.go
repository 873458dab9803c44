package anynode

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestACopyHasItsOwnVersion(t *testing.T) {
	q := &kmsg.DescribeClusterRequest{Version: 1, EndpointType: 2}
	q.UnknownTags.Set(7, []byte("query"))
	copied := Copy(q)
	if !reflect.DeepEqual(copied, q) {
		t.Errorf("the copy is %+v, want %+v", copied, q)
	}
	copied.SetVersion(2)
	if q.Version != 1 {
		t.Error("the copy shares its version")
	}
}
