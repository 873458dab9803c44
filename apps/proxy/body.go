package proxy

import (
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	// bodyBytesMax limits a request, also after decompression, and the max_bytes of a fetch.
	bodyBytesMax = 16 << 20
	// firstBufferBytes is the most that a request gets before it has sent anything.
	firstBufferBytes = 64 << 10
)

var errLargeBody = problemf(codeTooLarge, "the body has more than %s: send fewer records", text.Bytes(bodyBytesMax))

// readBody returns the decompressed body of a request.
func readBody(x *exchange) (body []byte, err error) {
	if x.r.ContentLength > bodyBytesMax {
		return nil, errLargeBody
	}
	from, limit := http.MaxBytesReader(x.w, x.r.Body, bodyBytesMax), bodyBytesMax
	switch encoding := strings.ToLower(x.r.Header.Get("Content-Encoding")); encoding {
	case "gzip", "x-gzip":
		from, err = gzip.NewReader(from)
	case "", "identity", "utf-8": // Java programs often put the charset here
		if x.r.ContentLength >= 0 {
			limit = int(x.r.ContentLength)
		}
	default:
		return nil, problemf(codeMediaType, "Content-Encoding %.50q is not supported: use gzip, or none", encoding)
	}
	for err == nil && len(body) <= limit {
		if len(body) == cap(body) {
			size := min(max(4*len(body), firstBufferBytes), limit) + 1
			if err := x.memory.spend(size - len(body)); err != nil {
				return nil, err
			}
			body = append(make([]byte, 0, size), body...)
		}
		var n int
		n, err = from.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
	}
	if _, isCut := errors.AsType[*http.MaxBytesError](err); isCut || len(body) > limit {
		return nil, errLargeBody
	}
	if err != io.EOF {
		return nil, problemf(codeMalformed, "the body cannot be read after %s: %v", text.Plural(len(body), "byte"), err)
	}
	return body, nil
}

// discardBody reads the rest of a refused request. Many clients read no response before they have
// sent everything, and would report a broken pipe. One that waits for 100 Continue sends nothing.
func discardBody(r *http.Request) {
	const discardedBytesMax = 16 * bodyBytesMax
	if r.Header.Get("Expect") == "" && r.ContentLength <= discardedBytesMax {
		_, _ = io.CopyN(io.Discard, r.Body, discardedBytesMax) // the response follows either way
	}
}
