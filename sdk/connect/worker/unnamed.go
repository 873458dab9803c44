package worker

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/shared/foreground"
)

// followUnnamed refuses a connector whose file has no name and was renamed, since it would start
// again without its offsets. Otherwise it returns the records by which a later run can tell.
func (f *Foreground) followUnnamed(ctx context.Context, settings map[string]string, all []map[string]string) (
	[]*kgo.Record, error,
) {
	offsets, name := f.env.Offsets, settings["name"]
	content := maps.Clone(f.env.Catalog.Hide(settings))
	delete(content, "name")
	last := offsets.LastName(content)
	runsToo := slices.ContainsFunc(all, func(other map[string]string) bool { return other["name"] == last })
	if runsToo { // that includes an unchanged name
		return nil, nil
	}
	if last != "" && !offsets.Origin(name).HasOffsets && offsets.Origin(last).HasOffsets {
		return nil, Problems{{Setting: "name", Message: fmt.Sprintf("it is missing, and a file with these settings has "+
			"run as %.200s: add name=%.200s to continue at its offsets, or name=%.200s to start without them",
			last, last, name)}}
	}
	return []*kgo.Record{offsets.LastNameRecord(content, name)}, nil
}

// cutUnnamedMark returns a copy of settings without the mark, and whether they had it.
func cutUnnamedMark(settings map[string]string) (_ map[string]string, isUnnamed bool) {
	rest := maps.Clone(settings)
	delete(rest, foreground.UnnamedMark)
	return rest, len(rest) < len(settings)
}
