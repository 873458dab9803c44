package groups

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

const (
	// queueBarsMax is the number of partitions in the picture.
	queueBarsMax = 16
	// partWidthMin keeps a single record visible, in percent.
	partWidthMin = 0.6
)

// queuePicture is the data of the template "groups-queue".
type queuePicture struct {
	Summary string
	Legend  []queuePart
	Bars    []queueBar
}

type queueBar struct {
	Name, Total string
	Parts       []queuePart
}

// queuePart has the records of a partition in one state. Lengths are in percent.
type queuePart struct {
	Title    string
	Tone     web.Tone
	X, Width float64
}

// picture returns a bar for each of the partitions with the most unfinished records; nothing if
// there are no such records.
func (q queue) picture() []web.Block {
	partitions := slices.DeleteFunc(slices.Clone(q.Partitions), func(p admin.QueuePartition) bool { return p.Records == nil || p.Lag == nil })
	if len(partitions) == 0 || *q.Lag == 0 {
		return nil
	}
	byLag := func(a, b admin.QueuePartition) int { return cmp.Compare(*b.Lag, *a.Lag) }
	picture := queuePicture{Summary: text.Plural(*q.Lag, "record") + " in " + text.Plural(len(partitions), "partition")}
	if len(partitions) > queueBarsMax {
		slices.SortStableFunc(partitions, byLag)
		partitions = partitions[:queueBarsMax]
		picture.Summary += "; these have the most"
	}
	scale := (100 - partWidthMin*float64(len(queueStates))) / float64(max(*slices.MinFunc(partitions, byLag).Lag, 1))
	for _, p := range partitions {
		bar, x := queueBar{Name: partitionName(p), Total: text.Count(*p.Lag)}, 0.0
		for _, s := range queueStates {
			if n := s.count(p.Records); n > 0 {
				width := max(float64(n)*scale, partWidthMin)
				bar.Parts = append(bar.Parts, queuePart{Title: s.label + ": " + text.Count(n), Tone: s.tone, X: x, Width: width})
				x += width
			}
		}
		picture.Bars = append(picture.Bars, bar)
	}
	for _, s := range queueStates {
		picture.Legend = append(picture.Legend, queuePart{Title: s.label, Tone: s.tone})
	}
	return []web.Block{web.Custom{Template: "groups-queue", Data: picture}}
}
