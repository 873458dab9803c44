package share

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
)

func TestAReadThatOutlastsItsPartitionIsNoFault(t *testing.T) {
	var log strings.Builder
	c := stagetest.New(message.Address{Node: 1}, nil, nil, 1)
	c.Logs = &log
	g, r := group{}, reader{partition: &partition{}}
	if g.readSucceeded(c, r.partition, r.problemOf(c, fs.ErrClosed)) || !g.retryAt.After(c.Now()) || log.Len() > 0 {
		t.Errorf("the problem is %+v, the next read is at %v, and the log is %q", g.problem, g.retryAt, &log)
	}
}
