//go:build integration

package main

import (
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// Movie is a row of the catalog. Its key is its ID.
type Movie struct {
	Title string `avro:"title"`
	Year  int32  `avro:"release_year"`
}

// Rating is a viewer's opinion. Its key is the viewer.
type Rating struct {
	Movie int64   `avro:"movie_id"`
	Stars float64 `avro:"stars"`
}

// RatedMovie is a rating with the title that its movie had then.
type RatedMovie struct {
	Title string  `avro:"title"`
	Stars float64 `avro:"stars"`
}

// Tally has what an average is computed from.
type Tally struct {
	Count int64   `avro:"count"`
	Sum   float64 `avro:"sum"`
}

func (t Tally) average() float64 { return t.Sum / float64(t.Count) }

// rateMovies joins ratings with their movies, and keeps a running average as Java's Double. Version
// 2 also reports each tenth tally, and version 3 joins the averages with the movies.
func rateMovies(t *streams.Topology, registry *schema.Registry, version int) {
	movies := streams.FromTable(t, "movies", "movies", sdk.Long(), schema.Avro[Movie](registry))
	ratings := streams.From(t, "ratings", sdk.String(), schema.Avro[Rating](registry))
	byMovie := streams.KeyBy(ratings, func(_ string, r Rating) int64 { return r.Movie },
		sdk.Long()).Repartition("by-movie")
	streams.JoinTable(byMovie, movies, func(_ int64, r Rating, m Movie) RatedMovie { return RatedMovie{m.Title, r.Stars} },
		schema.Avro[RatedMovie](registry)).To("rated-movies")
	tallies := streams.Aggregate(streams.GroupByKey(byMovie), "tallies",
		func(_ int64, r Rating, sum Tally) Tally { return Tally{sum.Count + 1, sum.Sum + r.Stars} }, schema.Avro[Tally](registry))
	averages := streams.MapRows(tallies, func(_ int64, sum Tally) float64 { return sum.average() }, sdk.Double())
	averages.Stream().To("average-ratings")
	if version >= 2 {
		tallies.Stream().Filter(func(_ int64, sum Tally) bool { return sum.Count%10 == 0 }).To("rating-milestones")
	}
	if version < 3 {
		return
	}
	streams.JoinTables(averages, movies, "chart", func(_ int64, stars float64, m Movie) RatedMovie { return RatedMovie{m.Title, stars} },
		schema.Avro[RatedMovie](registry)).Stream().To("movie-chart")
}
