//go:build integration

package sdk_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
)

// belowFloor lowers the level in the responses to ApiVersions. It follows the feature's name.
type belowFloor struct{ net.Conn }

func (c belowFloor) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if _, rest, found := bytes.CutLast(b[:n], []byte("troupe.version")); found && len(rest) >= 2 {
		rest[1] = protocol.FloorLevel - 1
	}
	return n, err
}

func TestConnectRefusesAClusterBelowTheFloorAtOnce(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := c.DialContext(ctx, network, address)
			return belowFloor{conn}, err
		}
		_, err := sdk.Connect(ctx, c.Addrs()[0], kgo.Dialer(dial))
		if !errors.Is(err, level.ErrTooOld) || ctx.Err() != nil {
			t.Errorf("Connect returns %v", err)
		}
	})
}
