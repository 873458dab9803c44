package capture

import (
	"context"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
)

// prepared has the XA transactions whose changes are in the log, but not yet their outcome. It is
// not stored: after a restart the log is searched for them.
type prepared struct {
	groups map[string]*binlog.Group
	bytes  int
}

// note follows a group. It returns the prepared one that this ends, or nil.
func (p *prepared) note(g *binlog.Group) (ended *binlog.Group) {
	const bytesMax = 8 << 20
	if g.XID == "" {
		return nil
	}
	ended = p.groups[g.XID]
	if ended != nil {
		p.bytes -= ended.HeldBytes()
		delete(p.groups, g.XID)
	}
	if g.Outcome == binlog.Prepared {
		if p.groups == nil {
			p.groups = map[string]*binlog.Group{}
		}
		p.groups[g.XID] = g.Clone(p.bytes+g.HeldBytes() <= bytesMax)
		p.bytes += p.groups[g.XID].HeldBytes()
	}
	return ended
}

// changesOf returns the group with the changes that take effect at a group, or nil.
func (p *prepared) changesOf(ctx context.Context, l *serverLog, g *binlog.Group) (*binlog.Group, error) {
	switch ended := p.note(g); {
	case g.Outcome == binlog.Prepared, g.Outcome == binlog.RollsBackPrepared:
		return nil, nil
	case g.Outcome != binlog.CommitsPrepared:
		return g, nil
	case ended != nil:
		return ended, nil
	}
	return p.search(ctx, l, g)
}

// search reads ever more files before a commit, until it finds the changes.
func (p *prepared) search(ctx context.Context, l *serverLog, commit *binlog.Group) (*binlog.Group, error) {
	files, err := readFiles(ctx, l.db)
	if err != nil {
		return nil, err
	}
	files = slices.DeleteFunc(files, func(end binlog.Place) bool { return commit.Start.Before(fileStart(end)) })
	for count := 1; count < 2*len(files); count *= 2 {
		*p = prepared{}
		from := fileStart(files[max(len(files)-count, 0)])
		err := l.Scan(ctx, from, commit.Start, func(g *binlog.Group) (bool, error) {
			if !g.Start.Before(commit.Start) {
				return false, nil
			}
			p.note(g)
			return true, nil
		})
		if found := p.note(commit); found != nil || err != nil {
			return found, err
		}
	}
	return nil, gap("the binlog with the changes of the XA transaction " + commit.XID + " has been purged")
}
