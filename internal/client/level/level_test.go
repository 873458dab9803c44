package level

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// clusterAt answers with its level, and without one for 0.
type clusterAt int16

func (c clusterAt) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	r := &kmsg.ApiVersionsResponse{}
	if c > 0 {
		r.FinalizedFeatures = []kmsg.ApiVersionsResponseFinalizedFeature{
			{Name: "troupe.version", MaxVersionLevel: int16(c)}}
	}
	return r, nil
}

func TestOnlyATroupeBelowTheFloorIsRefused(t *testing.T) {
	for level := range int16(protocol.FloorLevel + 3) {
		got, err := Of(t.Context(), clusterAt(level))
		if isOld := level > 0 && level < protocol.FloorLevel; got != level || errors.Is(err, ErrTooOld) != isOld {
			t.Errorf("level %d gives %d, %v", level, got, err)
		}
	}
	if err := Check(5); !strings.Contains(err.Error(), "feature level 5") {
		t.Errorf("the error is %v", err)
	}
}

func TestAnUnknownLevelIsNotRefused(t *testing.T) {
	client, err := kgo.NewClient(kgo.SeedBrokers("down.invalid:1"),
		kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, io.EOF }))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := Require(t.Context(), client); err != nil {
		t.Error(err)
	}
}
