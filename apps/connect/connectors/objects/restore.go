package objects

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/format"
	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	restoreMode = "RESTORE_BACKUP"

	topicPattern     = `(?P<topic>[\w.-]+)`
	partitionPattern = `(?P<partition>\d+)`
	offsetPattern    = `(?P<offset>\d+)`
	// backupPattern matches the key of a sink's object. The stem is what keys and headers share with
	// their values.
	backupPattern = `(?s)^(?P<stem>(?:.*/)?` + topicPattern + `\+` + partitionPattern + `\+` + offsetPattern + `(?:\+\w+)?)` +
		`(?:\.(?P<part>keys|headers))?[^/]*$`
)

// place is the topic, partition and order of an object's records, parsed from its key.
type place struct {
	// topic is empty if the object is not read.
	topic string
	// partition is nil if the records can go to any.
	partition *int32
	// sequence is shared by the objects that one task reads in the order of their offsets.
	sequence string
	offset   int64
	// stem and part are set for a backup. part is empty for its values.
	stem, part string
}

// placeByName returns the place in a key, by the named groups of an expression.
func placeByName(names *regexp.Regexp, key, topic string) place {
	p, match := place{sequence: key}, names.FindStringSubmatch(key)
	if match == nil {
		return p
	}
	group := func(name string) string {
		if i := names.SubexpIndex(name); i >= 0 {
			return match[i]
		}
		return ""
	}
	p.topic = cmp.Or(topic, group("topic"))
	p.stem = group("stem")
	p.part = group("part")
	p.offset, _ = strconv.ParseInt(group("offset"), 10, 64) // without one, the keys decide the order
	if n, err := strconv.ParseInt(group("partition"), 10, 32); err == nil {
		p.partition = new(int32(n))
		p.sequence = fmt.Sprint(p.topic, "/", n)
	}
	return p
}

// listed is an object that is to be read.
type listed struct {
	store.Object
	place
	isSettled bool
	// companions have the keys and the headers of its records.
	companions []listed
}

// readingOrder sorts objects, and gives them their companions. It leaves out each sequence from its
// first object that is not settled, so that later records cannot overtake.
func readingOrder(objects []listed, companions map[string][]listed) (ready []listed) {
	slices.SortFunc(objects, func(a, b listed) int {
		return cmp.Or(strings.Compare(a.sequence, b.sequence), cmp.Compare(a.offset, b.offset), strings.Compare(a.Key, b.Key))
	})
	held := ""
	for _, o := range objects {
		o.companions = companions[o.stem]
		if !o.isSettled || slices.ContainsFunc(o.companions, func(c listed) bool { return !c.isSettled }) {
			held = o.sequence
		}
		if o.sequence != held {
			ready = append(ready, o)
		}
	}
	return ready
}

// readCompanions sets the key and the headers of the present row. At the end of the values, it
// checks that they end too: otherwise the rows did not belong together.
func (r *reading) readCompanions(isEnd bool) error {
	for _, c := range r.companions {
		d, _, err := c.next()
		switch {
		case (err == io.EOF) != isEnd:
			return fmt.Errorf("%s does not have as many records as its values", c.name())
		case isEnd:
		case err != nil:
			return err
		case c.part == format.Headers:
			r.record.Headers = headersIn(d)
		case c.formatName() == format.Parquet:
			r.record.Key, _ = d.Field("key")
		default:
			r.record.Key = d
		}
	}
	return nil
}

func headersIn(d connect.Data) (headers []connect.Header) {
	if list, isWrapped := d.Field("headers"); isWrapped {
		d = list
	}
	items, _ := d.Value.([]any)
	for _, item := range items {
		h := connect.Data{Value: item}
		headers = append(headers, connect.Header{Key: convert.TextField(h, "key"), Value: []byte(convert.TextField(h, "value"))})
	}
	return headers
}
