//go:build integration

package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
)

// Partitioners of librdkafka. Topics that are joined or kept as tables need Java's.
const (
	librdkafkas = "consistent_random"
	javas       = "murmur2_random"
)

var (
	lines     = &topic{"lines", "string", "string", librdkafkas}
	clicks    = &topic{"clicks", "string", "json", librdkafkas}
	movies    = &topic{"movies", "long", "avro", javas}
	ratings   = &topic{"ratings", "string", "avro", librdkafkas}
	albums    = &topic{"albums", "long", "avro", javas}
	purchases = &topic{"purchases", "long", "avro", javas}
	orders    = &topic{"orders", "string", "avro", javas}
	warehouse = &topic{"warehouse", "string", "integer", javas}
)

func tutorials(registry *schema.Registry) []tutorial {
	text, long := sdk.String(), asJava[int64]()
	return []tutorial{
		{name: "words", draw: drawLine, batch: batchOfWords,
			reads:      map[string][]string{"word-count": {"lines"}},
			outputs:    []output{asTable("word-counts", text, long), asStream("word-milestones", text, long)},
			afterReset: []output{asTable("letter-counts", text, long)}},
		{name: "distinct", draw: drawClick, batch: batchOfClicks,
			reads:   map[string][]string{"distinct-clicks": {"clicks"}},
			outputs: []output{asStream("first-clicks", text, sdk.JSON[Click]()), asTable("page-visits", text, long)}},
		{name: "ratings", draw: drawRating, batch: batchOfRatings,
			reads: map[string][]string{"movie-ratings": {"movies", "ratings"}},
			outputs: []output{asStream("rated-movies", long, reader[RatedMovie](registry, "rated-movies")),
				asTable("average-ratings", long, asJava[float64]()), asStream("rating-milestones", long, reader[Tally](registry, "rating-milestones"))},
			afterReset: []output{asTable("movie-chart", long, reader[RatedMovie](registry, "movie-chart"))}},
		{name: "music", draw: drawPurchase, batch: batchOfPurchases,
			reads:      map[string][]string{"music-interest": {"albums", "purchases"}},
			outputs:    []output{asTable("interests", long, reader[Interest](registry, "interests")), asStream("receipts", long, text)},
			afterReset: []output{asTable("artist-sales", text, long)}},
		{name: "orders", draw: drawOrder, batch: batchOfOrders,
			reads: map[string][]string{"details-service": {"orders"}, "fraud-service": {"orders"}, "inventory-service": {"orders", "warehouse"},
				"verdict-service": {"orders", "order-validations"}},
			outputs: []output{asStream("verdicts", text, reader[Order](registry, "verdicts")), asStream("free-stock", text, asJava[int32]())}},
	}
}

func reader[T any](registry *schema.Registry, topic string) sdk.Codec[T] {
	return schema.Avro[T](registry, schema.Subject(topic+"-value"))
}

// skewed returns a number below n. Small ones are more common, and the largest are rare.
func skewed(r *rand.Rand, n int) int64 { return int64(r.IntN(1 + r.IntN(n))) }

func drawLine(r *rand.Rand, _ int) record {
	var line strings.Builder
	for range r.IntN(8) {
		n := skewed(r, 400)
		fmt.Fprintf(&line, "%c%cü%s", "sStTabcdefgh"[n%12], 'a'+n/16, []string{" ", ", ", "! "}[r.IntN(3)])
	}
	return record{Topic: lines, Value: line.String()}
}

func batchOfWords(in []record, upgrade int) results {
	want, words, letters := results{}, map[string]int64{}, map[string]int64{}
	for i, r := range in {
		for word := range strings.FieldsSeq(strings.NewReplacer(",", "", "!", "").Replace(strings.ToLower(r.Value.(string)))) {
			words[word]++
			letters[word[:1]]++
			if i >= upgrade && words[word]%10 == 0 {
				want.add("word-milestones", word, words[word])
			}
		}
	}
	want["word-counts"] = rowsOf(words)
	want["letter-counts"] = rowsOf(letters)
	return want
}

func drawClick(r *rand.Rand, _ int) record {
	click := Click{IP: fmt.Sprint("192.0.2.", skewed(r, 12)), URL: fmt.Sprint("/page/", skewed(r, 30))}
	return record{Topic: clicks, Key: fmt.Sprint("gateway-", r.IntN(8)), Value: click}
}

func batchOfClicks(in []record, upgrade int) results {
	want, passed, visits := results{}, map[string]int64{}, map[string]int64{}
	for i, r := range in {
		click := r.Value.(Click)
		if at, ok := passed[click.IP]; ok && r.Time < at+repeatSpan.Milliseconds() {
			continue
		}
		passed[click.IP] = r.Time
		want.add("first-clicks", click.IP, click)
		if i >= upgrade {
			visits[click.URL]++
		}
	}
	want["page-visits"] = rowsOf(visits)
	return want
}

// catalogSize is the number of movies and of albums. The first records of an input add them.
const catalogSize = 60

// drawRating now and then renames or removes a movie. Some ratings are of unknown ones.
func drawRating(r *rand.Rand, i int) record {
	movie := map[string]any{"title": fmt.Sprint("Movie ", i), "release_year": 1950 + r.IntN(70)}
	switch dice := r.IntN(40); {
	case i < catalogSize:
		return record{Topic: movies, Key: int64(i), Value: movie}
	case i >= openingEnd && dice == 0:
		return record{Topic: movies, Key: skewed(r, catalogSize)}
	case i >= openingEnd && dice < 4:
		return record{Topic: movies, Key: skewed(r, catalogSize), Value: movie}
	}
	rating := map[string]any{"movie_id": skewed(r, catalogSize+20), "stars": float64(1+r.IntN(10)) / 2}
	return record{Topic: ratings, Key: fmt.Sprint("viewer-", r.IntN(100)), Value: rating}
}

func batchOfRatings(in []record, upgrade int) results {
	want, titles, sums, counts := results{}, map[int64]string{}, map[int64]float64{}, map[int64]int64{}
	for i, r := range in {
		fields, _ := r.Value.(map[string]any)
		switch {
		case r.Value == nil:
			delete(titles, r.Key.(int64))
		case r.Topic == movies:
			titles[r.Key.(int64)] = fields["title"].(string)
		default:
			id, stars := fields["movie_id"].(int64), fields["stars"].(float64)
			sums[id] += stars
			counts[id]++
			if i >= upgrade && counts[id]%10 == 0 {
				want.add("rating-milestones", id, Tally{counts[id], sums[id]})
			}
			if title, ok := titles[id]; ok {
				want.add("rated-movies", id, RatedMovie{title, stars})
			}
		}
	}
	for id, sum := range sums {
		average := sum / float64(counts[id])
		want.add("average-ratings", id, average)
		if title, ok := titles[id]; ok {
			want.add("movie-chart", id, RatedMovie{title, average})
		}
	}
	return want
}

// drawPurchase now and then changes or removes an album, and corrects or refunds a purchase.
func drawPurchase(r *rand.Rand, i int) record {
	album := map[string]any{"title": fmt.Sprint("Album ", i), "artist": fmt.Sprint("Artist ", skewed(r, 15))}
	purchase := map[string]any{"song": fmt.Sprint("Song ", i), "album_id": skewed(r, catalogSize+20), "cents": 49 + r.Int64N(100)}
	switch dice := r.IntN(100); {
	case i < catalogSize:
		return record{Topic: albums, Key: int64(i), Value: album}
	case dice == 0:
		return record{Topic: albums, Key: skewed(r, catalogSize)}
	case dice < 5:
		return record{Topic: albums, Key: skewed(r, catalogSize+20), Value: album}
	case dice < 15:
		return record{Topic: purchases, Key: int64(r.IntN(i))}
	case dice < 30:
		return record{Topic: purchases, Key: int64(r.IntN(i)), Value: purchase}
	}
	return record{Topic: purchases, Key: int64(i), Value: purchase}
}

func batchOfPurchases(in []record, upgrade int) results {
	tables := map[*topic]map[any]map[string]any{albums: {}, purchases: {}}
	want, sales := results{}, map[string]int64{}
	for i, r := range in {
		fields, _ := r.Value.(map[string]any)
		tables[r.Topic][r.Key] = fields
		if album := tables[albums][fields["album_id"]]; album != nil && i >= upgrade {
			want.add("receipts", fields["album_id"], fmt.Sprintf("%s of %s", fields["song"], album["title"]))
		}
	}
	for id, purchase := range tables[purchases] {
		if album := tables[albums][purchase["album_id"]]; album != nil {
			interest := Interest{purchase["song"].(string), album["artist"].(string), purchase["cents"].(int64)}
			want.add("interests", id, interest)
			sales[interest.Artist] += interest.Cents
		}
	}
	want["artist-sales"] = rowsOf(sales)
	return want
}

var products = []string{"boots", "gloves", "hats", "jumpers", "scarves", "socks"}

// drawOrder now and then reports a delivery. The stock counts all that was ever delivered, and
// grows about as fast as the demand.
func drawOrder(r *rand.Rand, i int) record {
	product := products[r.IntN(len(products))]
	switch {
	case i < len(products):
		return record{Topic: warehouse, Key: products[i], Value: int32(50)}
	case i >= openingEnd && r.IntN(15) == 0:
		return record{Topic: warehouse, Key: product, Value: int32(30 + i/3)}
	}
	id := fmt.Sprint("order-", i)
	price := float64(r.IntN(40)) * 7.5
	return record{Topic: orders, Key: id, Value: Order{id, skewed(r, 150), "CREATED", product, 1 + r.Int32N(3), price}}
}

func batchOfOrders(in []record, upgrade int) results {
	want, stock, reserved := results{}, map[string]int32{}, map[string]int32{}
	spent, lastSeen := map[int64]float64{}, map[int64]time.Time{}
	for i, r := range in {
		o, isOrder := r.Value.(Order)
		if !isOrder {
			product := r.Key.(string)
			stock[product] = r.Value.(int32)
			if i >= upgrade {
				want.add("free-stock", product, stock[product]-reserved[product])
			}
			continue
		}
		if time.UnixMilli(r.Time).Sub(lastSeen[o.Customer]) > visitGap {
			spent[o.Customer] = 0
		}
		lastSeen[o.Customer] = time.UnixMilli(r.Time)
		spent[o.Customer] += float64(o.Quantity) * o.Price
		inStock := reserved[o.Product]+o.Quantity <= stock[o.Product]
		if inStock {
			reserved[o.Product] += o.Quantity
		}
		o.State = "VALIDATED"
		for _, passed := range []bool{o.Price > 0, spent[o.Customer] < fraudLimit, inStock} {
			if !passed {
				o.State = "FAILED"
				want.add("verdicts", o.ID, o)
			}
		}
		if o.State == "VALIDATED" {
			want.add("verdicts", o.ID, o)
		}
	}
	return want
}
