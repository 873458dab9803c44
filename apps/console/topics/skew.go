package topics

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	// barsMax is the number of bars from which each stands for several partitions.
	barsMax = 100
	// skewedFrom is how many times the mean a partition must have to stand out.
	skewedFrom = 2
)

// skewPicture is the data of the template "topics-skew". Lengths are in percent.
type skewPicture struct {
	Summary string
	Bars    []bar
	MeanY   float64
	Last    int
}

type bar struct {
	X, Y, Width, Height float64
	Title               string
	IsSkewed            bool
}

// skew returns the picture of the records in each partition; nothing for a single one.
func (t topic) skew() web.Row {
	if len(t.Logs) < 2 {
		return nil
	}
	counts, sum := make([]int64, len(t.Logs)), 0.0
	for i := range t.Logs {
		counts[i] = max(t.Logs[i].Records(), 0)
		sum += float64(counts[i])
	}
	if sum == 0 {
		return nil
	}
	most, mean := slices.Max(counts), sum/float64(len(counts))
	picture := skewPicture{Last: len(counts) - 1, MeanY: 100 - 100*mean/float64(most),
		Summary: fmt.Sprintf("Partition %d is the largest: %s times the mean", slices.Index(counts, most), text.Rounded(float64(most)/mean))}
	if slices.Min(counts) == most {
		picture.Summary = "All have the same number"
	}
	each := (len(counts) + barsMax - 1) / barsMax
	slot := 100 / float64((len(counts)+each-1)/each)
	for first := 0; first < len(counts); first += each {
		part := counts[first:min(first+each, len(counts))]
		count := slices.Max(part)
		height := max(100*float64(count)/float64(most), 0.5)
		picture.Bars = append(picture.Bars, bar{X: slot * (float64(first/each) + 0.1), Y: 100 - height, Width: slot * 0.8, Height: height,
			Title:    fmt.Sprintf("Partition %d: %s", first+slices.Index(part, count), text.Plural(count, "record")),
			IsSkewed: float64(count) >= skewedFrom*mean})
	}
	return web.Row{web.Custom{Template: "topics-skew", Data: picture}}
}
