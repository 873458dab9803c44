//go:build integration

package main

import (
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// Album is a row of the catalog. Its key is its ID.
type Album struct {
	Title  string `avro:"title"`
	Artist string `avro:"artist"`
}

// Purchase is the purchase of a track. Its key is its ID, and a refund deletes it.
type Purchase struct {
	Song  string `avro:"song"`
	Album int64  `avro:"album_id"`
	Cents int64  `avro:"cents"`
}

// Interest is a purchase with the artist of its album.
type Interest struct {
	Song   string `avro:"song"`
	Artist string `avro:"artist"`
	Cents  int64  `avro:"cents"`
}

// joinAlbums joins purchases with albums by a foreign key. Version 2 also writes a receipt with the
// title that the album has then, and version 3 sums up the sales of each artist.
func joinAlbums(t *streams.Topology, registry *schema.Registry, version int) {
	albums := streams.FromTable(t, "albums", "albums", sdk.Long(), schema.Avro[Album](registry))
	purchases := streams.FromTable(t, "purchases", "purchases", sdk.Long(), schema.Avro[Purchase](registry))
	interests := streams.JoinForeignKey(purchases, albums, "interests", func(_ int64, p Purchase) (int64, bool) { return p.Album, true },
		func(_ int64, p Purchase, a Album) Interest { return Interest{p.Song, a.Artist, p.Cents} }, schema.Avro[Interest](registry))
	interests.Stream().To("interests")
	if version >= 2 {
		byAlbum := streams.KeyBy(purchases.Stream(), func(_ int64, p Purchase) int64 { return p.Album },
			sdk.Long()).Repartition("by-album")
		streams.JoinTable(byAlbum, albums, func(_ int64, p Purchase, a Album) string { return p.Song + " of " + a.Title }, sdk.String()).To("receipts")
	}
	if version < 3 {
		return
	}
	byArtist := streams.GroupRows(interests, "by-artist",
		func(_ int64, i Interest) (string, int64) { return i.Artist, i.Cents }, sdk.String(), sdk.Long())
	sales := streams.AggregateRows(byArtist, "sales", add[string], subtract[string], sdk.Long())
	sales.Filter(func(_ string, cents int64) bool { return cents != 0 }).Stream().To("artist-sales")
}
