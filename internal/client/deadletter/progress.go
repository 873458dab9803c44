package deadletter

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// ProtectProgress returns an error for a group whose offsets record which dead letters were
// redriven. It looks like an abandoned group, but its deletion would return them all again. The
// deletion itself reports a group that cannot be described.
func ProtectProgress(ctx context.Context, a *kadm.Client, group string) error {
	owner, hasSuffix := strings.CutSuffix(group, protocol.RedriveSuffix)
	if !hasSuffix {
		return nil
	}
	described, _ := a.DescribeGroups(ctx, group)
	committed, _ := a.FetchOffsets(kadm.RequireStable(ctx), group)
	if len(committed) == 0 || !protocol.IsRedriveGroup(group, described[group].ProtocolType) {
		return nil
	}
	return fmt.Errorf("%s records which dead letters of %s were redriven, and without it the next redrive "+
		"would return them all again", group, owner)
}
