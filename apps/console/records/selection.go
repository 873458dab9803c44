package records

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/filter"
	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/position"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// selection is an open topic with the choices of an address.
type selection struct {
	*read.Topic
	r       *web.Request
	decoder *decode.Decoder
	masker  *decode.Masker
	filter  *filter.Filter
	columns []column
	// isFiltered is set if records must meet a condition.
	isFiltered bool
	// isTimeUnsure is set if records that are older than the time in From may lie after the beginning.
	isTimeUnsure bool
}

// choiceNames are the names in an address that choose records and how they are shown.
var choiceNames = []string{"topic", "order", "from", "partition", "key", "text", "filter", "keys", "values",
	"uncommitted", "columns"}

// searchedMax limits the key and the text to search for.
const searchedMax = 4096

// open opens the selection of an address. Close must follow.
func (s *section) open(r *web.Request, uncommitted bool) (*selection, error) {
	source := read.Source{Principal: r.User.Principal, Kafka: r.User.Kafka, Topic: r.Value("topic"), Uncommitted: uncommitted}
	conditions := filter.Conditions{Key: r.Value("key"), Text: r.Typed("text"), CEL: r.Typed("filter")}
	v := &selection{r: r, isFiltered: conditions != filter.Conditions{}}
	keys, keysErr := parseFormat(r, "keys")
	values, valuesErr := parseFormat(r, "values")
	selects, err := parsePartitions(r.Typed("partition"))
	columns, columnsErr := parseColumns(r.Typed("columns"))
	switch err := errors.Join(keysErr, valuesErr, columnsErr, err); {
	case err != nil:
		return nil, err
	case source.Topic == "":
		return nil, web.Invalid("The URL does not specify a topic.")
	case max(len(conditions.Key), len(conditions.Text)) > searchedMax:
		return nil, web.Invalid("The key or the text to search for is longer than %s.", text.Bytes(searchedMax))
	}
	v.columns = columns
	source.Selects = selects
	v.masker = decode.NewMasker(r.Context(), r.User, source.Topic)
	source.Mask = v.masker.Apply
	v.decoder = decode.New(r.Context(), source.Topic, r.User.Registry, keys, values)
	v.Topic, err = s.limits.Open(r.Context(), source)
	if err != nil {
		return nil, explain(err)
	}
	err = v.Work(r.Context(), func() (err error) {
		v.filter, err = filter.New(r.Context(), conditions, v.decoder)
		if err != nil {
			return &filterError{err}
		}
		return nil
	})
	if err == nil && len(v.Partitions) == 0 {
		err = web.Invalid("There is no partition %s: the topic has 0 to %d.", text.Clip(r.Typed("partition"), 40), v.Count-1)
	}
	if err != nil {
		v.Close()
		return nil, explain(err)
	}
	return v, nil
}

// filterError is the fault of an expression, with its place.
type filterError struct{ error }

// explain words the errors of reading that the frame does not know.
func explain(err error) error {
	switch {
	case errors.Is(err, read.ErrBusy):
		return web.Errorf(http.StatusTooManyRequests, "Too many searches and live tails are running. Close some, and try again.")
	case errors.Is(err, read.ErrWaited):
		return web.Errorf(http.StatusTooManyRequests,
			"The console is busy with other searches or large records. Try again.")
	case errors.Is(err, read.ErrRecreated):
		return web.Errorf(http.StatusGone, "The topic was deleted and created again, so the position in this URL no longer exists.")
	case errors.Is(err, read.ErrCursor):
		return web.Invalid("The position in this URL is damaged or cut off.")
	case errors.Is(err, filter.ErrTooCostly):
		return web.Invalid("The search has stopped: %v.", err)
	}
	return err
}

// problem returns the notice for an error that ends a search.
func problem(err error) web.Notice {
	if fault, ok := errors.AsType[*filterError](err); ok {
		return web.Notice{Tone: web.Bad, Title: "The filter is not valid", Detail: text.Clip(fault.Error(), 4000)}
	}
	return web.Problem("The records cannot be shown", explain(err))
}

func formatOptions() []web.Option {
	return []web.Option{{Label: "Automatic"}, {Value: "json", Label: "JSON"}, {Value: "text", Label: "Text"},
		{Value: "schema", Label: "By schema"}, {Value: "msgpack", Label: "msgpack"}, {Value: "int32", Label: "32-bit integer"},
		{Value: "int64", Label: "64-bit integer"}, {Value: "hex", Label: "Hex"}}
}

func parseFormat(r *web.Request, name string) (decode.Format, error) {
	chosen := r.Value(name)
	if !slices.ContainsFunc(formatOptions(), func(o web.Option) bool { return o.Value == chosen }) {
		return "", web.Invalid("There is no decoder %q for %s.", text.Clip(chosen, 40), name)
	}
	return decode.Format(chosen), nil
}

// parsePartitions reads a list like "0, 3, 5-7". It returns nil for all partitions.
func parsePartitions(list string) (func(int32) bool, error) {
	const rangesMax = 500
	var ranges [][2]int32
	for item := range strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")) {
		first, last, isRange := strings.Cut(item, "-")
		if !isRange {
			last = first
		}
		low, lowErr := strconv.ParseUint(first, 10, 31)
		high, highErr := strconv.ParseUint(last, 10, 31)
		if lowErr != nil || highErr != nil || low > high || len(ranges) == rangesMax {
			return nil, web.Invalid("The partitions are %q: write a number, or a list like 0, 3, 5-7.", text.Clip(list, 40))
		}
		ranges = append(ranges, [2]int32{int32(low), int32(high)})
	}
	if ranges == nil {
		return nil, nil
	}
	return func(p int32) bool {
		return slices.ContainsFunc(ranges, func(r [2]int32) bool { return r[0] <= p && p <= r[1] })
	}, nil
}

const timeAdvice = "a time like 2026-11-20 12:00, or how long ago, like 15m"

func (v *selection) isNewestFirst() bool { return v.r.Value("order") != "oldest" || v.isLive() }

func (v *selection) isLive() bool { return v.r.Value("live") != "" }

func (v *selection) start() read.Cursor { return v.At(0) }

func (v *selection) end() read.Cursor { return v.At(math.MaxInt64) }

// beginning returns where the first page begins. It includes the record at the offset or time.
func (v *selection) beginning() (read.Cursor, error) {
	typed, beyond := v.r.Typed("from"), int64(0)
	if v.isNewestFirst() {
		beyond = 1
	}
	if v.isLive() || typed == "" && v.isNewestFirst() {
		return v.end(), nil
	}
	if offset, err := v.r.Number("from", 0, 0, math.MaxInt64-1); err == nil && typed != "" {
		typed = strconv.FormatInt(offset, 10) // without commas
	}
	from, ok := position.Parse(cmp.Or(typed, "start"), time.UTC, time.Now())
	from = position.Reconsider(from, v.HighestEnd())
	switch {
	case !ok || from.Kind == offsets.BeforeEnd:
		return read.Cursor{}, web.Invalid("From is %q: write an offset, %s.", text.Clip(typed, 40), timeAdvice)
	case from.Kind == offsets.AtEnd:
		return v.end(), nil
	case from.Kind == offsets.AtStart:
		return v.start(), nil
	case from.Kind == offsets.AtOffset:
		return v.At(min(from.N, math.MaxInt64-1) + beyond), nil
	}
	at := time.UnixMilli(from.N)
	c, err := v.AtTime(v.r.Context(), at.Add(time.Duration(beyond)*time.Millisecond))
	if err == nil && v.isNewestFirst() && v.r.Value("before")+v.r.Value("after") == "" {
		c, v.isTimeUnsure, err = v.AfterOlder(v.r.Context(), c, at)
	}
	return c, err
}

// cursor returns the cursor with a name in the address. standard has the places that it lacks.
func (v *selection) cursor(name string, standard read.Cursor) (read.Cursor, error) {
	if v.r.Value(name) == "" {
		return standard, nil
	}
	c, err := v.ParseCursor(v.r.Value(name))
	return c.Or(standard), err
}

// address returns that of a path with the request's choices, and further names and values.
func address(r *web.Request, path string, pairs ...string) string {
	for _, name := range choiceNames {
		isReplaced := false
		for pair := range slices.Chunk(pairs, 2) {
			isReplaced = isReplaced || pair[0] == name
		}
		if !isReplaced {
			pairs = append(pairs, name, r.Value(name))
		}
	}
	return web.URL(path, pairs...)
}
