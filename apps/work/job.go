package work

import (
	"fmt"
	"hash/crc32"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk"
)

const (
	// describedBytesMax limits a job's key and headers. Encoded, they still fit into a variable.
	describedBytesMax = 32 << 10
	// detailBytesMax leaves room in a dead letter for the exit code or status.
	detailBytesMax = protocol.JobErrorBytesMax - 128
)

// Job is a record of a queue.
type Job struct {
	sdk.Record[[]byte]
	queue string
}

// ID is the same in each delivery. A new topic of the same name uses the offsets again, and after
// an import also the timestamps. So the ID ends with the timestamp and a checksum.
func (j Job) ID() string {
	sum := crc32.Update(crc32.ChecksumIEEE([]byte(j.Key)), crc32.IEEETable, j.Value)
	return fmt.Sprintf("%s:%s:%d:%d:%d-%08x", escape(j.queue), j.Topic, j.Partition, j.Offset, j.Time.UnixMilli(), sum)
}

func (j Job) checkSize() error {
	size := len(j.Key)
	for _, h := range j.Headers {
		size += len(h.Key) + len(h.Value) + 1
	}
	if size > describedBytesMax {
		return sdk.Final(fmt.Errorf("the job's key and headers have more than %s", text.Bytes(describedBytesMax)))
	}
	return nil
}

// fields describes the job in printable ASCII, for variables and HTTP headers.
func (j Job) fields() map[string]string {
	return map[string]string{"Id": j.ID(), "Key": escape(j.Key), "Headers": j.headerQuery(escape),
		"Attempt": strconv.Itoa(j.Attempt), "Tombstone": strconv.FormatBool(j.Tombstone)}
}

// headerQuery returns the job's headers as the query of a URL.
func (j Job) headerQuery(escape func(string) string) string {
	var headers []string
	for _, h := range j.Headers {
		headers = append(headers, escape(h.Key)+"="+escape(string(h.Value)))
	}
	return strings.Join(headers, "&")
}

// header returns the value of the last header with a name in any case; empty if there is none.
func (j Job) header(name string) string {
	for _, h := range slices.Backward(j.Headers) {
		if strings.EqualFold(h.Key, name) {
			return string(h.Value)
		}
	}
	return ""
}

// escape writes no plus sign, so that decoders of paths and of forms agree.
func escape(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

// escapeSparingly escapes only the bytes that a decoder of queries would misread. Escaped in full,
// JSON grows to twice its size.
func escapeSparingly(s string) string {
	var escaped []byte
	for _, c := range []byte(s) {
		if c <= ' ' || c > '~' || strings.IndexByte("%&=+;#", c) >= 0 {
			escaped = fmt.Appendf(escaped, "%%%02X", c)
		} else {
			escaped = append(escaped, c)
		}
	}
	return string(escaped)
}

// failure returns an error with the output that explains it.
func failure(cause any, detail []byte) error {
	if detail := strings.TrimSpace(strings.ToValidUTF8(string(detail), "")); detail != "" {
		return fmt.Errorf("%v: %s", cause, detail)
	}
	return fmt.Errorf("%v", cause)
}
