package tabular

import (
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func (r *Reader) parseLine() (connect.Data, error) {
	end, next := lineEnd(r.text, r.isFinal)
	if end > r.recordMax {
		return r.refuseLongLine()
	}
	if next == 0 {
		return connect.Data{}, errMore
	}
	line := r.text[:end]
	if err := checkText(line); err != nil {
		return r.refuse(next, 1, err)
	}
	r.pass(next, 1)
	return connect.String(line), nil
}

func (r *Reader) refuseLongLine() (connect.Data, error) {
	r.tooLong = &RowError{r.errorf("it is longer than %d bytes: raise record.max.bytes", r.recordMax)}
	return connect.Data{}, r.discardLine()
}

// discardLine returns tooLong when the line has ended.
func (r *Reader) discardLine() error {
	end, next := lineEnd(r.text, r.isFinal)
	if next == 0 && !r.isFinal {
		r.consume(end, 0)
		return errMore
	}
	r.pass(next, 1)
	err := r.tooLong
	r.tooLong = nil
	return err
}

// lineEnd returns the length of the first line without and with its LF, CRLF or CR. next is 0 if
// there is no whole line.
func lineEnd(text string, isFinal bool) (end, next int) {
	const window = 512 // bounds the search for an LF in a file that has none
	for ; end < len(text); end = min(end+window, len(text)) {
		part := text[end:min(end+window, len(text))]
		lf := strings.IndexByte(part, '\n')
		if lf >= 0 {
			part = part[:lf]
		}
		if cr := strings.IndexByte(part, '\r'); cr >= 0 {
			return end + cr, afterCR(text, end+cr, isFinal)
		}
		if lf >= 0 {
			return end + lf, end + lf + 1
		}
	}
	if isFinal {
		return end, end
	}
	return end, 0
}

// afterCR returns the place after a line end that begins with a CR, or 0 if an LF may yet follow.
func afterCR(text string, cr int, isFinal bool) int {
	switch {
	case cr+1 == len(text) && !isFinal:
		return 0
	case cr+1 < len(text) && text[cr+1] == '\n':
		return cr + 2
	}
	return cr + 1
}

func countLines(text string) int {
	return strings.Count(text, "\n") + strings.Count(text, "\r") - strings.Count(text, "\r\n")
}
