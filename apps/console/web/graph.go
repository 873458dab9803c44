package web

import (
	"encoding/json"
	"math"
	"time"
)

// Unit is what the values of a graph are.
type Unit string

// Units.
const (
	UnitCount          Unit = "count"
	UnitPerSecond      Unit = "count/s"
	UnitBytes          Unit = "bytes"
	UnitBytesPerSecond Unit = "bytes/s"
	UnitSeconds        Unit = "seconds"
)

// Graph is a block with values over time.
type Graph struct {
	Title string
	// Summary is the newest value in words. It also stands for the picture in a screen reader.
	Summary string
	// Note is a sentence below the picture.
	Note string
	Unit Unit
	// Times rise. Each series has a value for each of them, NaN if it is unknown.
	Times  []time.Time
	Series []Series
}

// Series is a line of a graph.
type Series struct {
	Name   string
	Values []float64
}

func (Graph) templateName() string { return "graph" }

// graphView is what the template of a graph gets. Data is for graph.js; empty: there is no line
// yet.
type graphView struct {
	Graph
	Data string
}

func (g Graph) view() any {
	if len(g.Times) < 2 || len(g.Series) == 0 {
		return graphView{Graph: g}
	}
	times := make([]*float64, len(g.Times))
	for i, t := range g.Times {
		times[i] = new(float64(t.Unix()))
	}
	names, columns := []string{}, [][]*float64{times}
	for _, s := range g.Series {
		values := make([]*float64, len(g.Times))
		for i, v := range s.Values[:min(len(s.Values), len(values))] {
			if !math.IsNaN(v) && !math.IsInf(v, 0) {
				values[i] = new(math.Round(v*1e5) / 1e5)
			}
		}
		names = append(names, s.Name)
		columns = append(columns, values)
	}
	// It cannot fail, since every number is finite.
	data, _ := json.Marshal(map[string]any{"unit": g.Unit, "names": names, "columns": columns})
	return graphView{g, string(data)}
}
