package records

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/panics"
)

const (
	// A download is sent in pieces of downloadPieceBytes, each within downloadPieceTimeout.
	downloadPieceBytes   = 4 << 20
	downloadPieceTimeout = 2 * time.Minute
	// downloadTurn is how long a download keeps a large record while others wait for that memory.
	downloadTurn = 250 * time.Millisecond
)

// downloader sends a key or a value. It gives the record up for other readers, and fetches it
// again.
type downloader struct {
	*selection
	w    http.ResponseWriter
	part decode.Part
	// data is nil while the record is given up.
	data []byte
	turn *time.Ticker
}

// download sends the bytes of a key or a value as a file.
func (s *section) download(w http.ResponseWriter, r *web.Request) error {
	v, found, err := s.openRecord(r)
	if err != nil {
		return err
	}
	defer v.Close()
	d := &downloader{selection: v, w: w, part: decode.Value, turn: time.NewTicker(downloadTurn)}
	defer d.turn.Stop()
	if r.Value("part") == "key" {
		d.part = decode.Key
	}
	d.data = d.part.Of(found)
	web.Attach(w, "application/octet-stream", fmt.Sprintf("%s-%d-%d.%s", v.Topic.Topic, found.Partition, found.Offset, d.part))
	w.Header().Set("Content-Length", strconv.Itoa(len(d.data)))
	if r.HTTP.Method != http.MethodHead {
		_ = d.send(found.Offset, found.Timestamp) // the length shows the browser a failure
	}
	return nil
}

func (d *downloader) send(offset, timestamp int64) error {
	size := len(d.data)
	var piece []byte
	for sent := 0; sent < size; sent += len(piece) {
		if d.data == nil {
			found, err := d.Get(d.r.Context(), d.Partitions[0], offset)
			if err != nil {
				return err
			}
			d.data = d.part.Of(found)
			if len(d.data) != size || found.Timestamp != timestamp {
				return read.ErrRecreated
			}
			d.turn.Reset(downloadTurn)
		}
		piece = append(piece[:0], d.data[sent:min(sent+downloadPieceBytes, size)]...)
		if err := d.write(piece); err != nil {
			return err
		}
	}
	return nil
}

// write sends a piece, and meanwhile gives the record up if others wait.
func (d *downloader) write(piece []byte) error {
	// Not every writer has a deadline.
	_ = http.NewResponseController(d.w).SetWriteDeadline(time.Now().Add(downloadPieceTimeout))
	written := make(chan error, 1)
	go func() {
		written <- panics.Try(func() error {
			_, err := d.w.Write(piece)
			return err
		})
	}()
	for {
		select {
		case err := <-written:
			return err
		case <-d.turn.C:
			if d.KeepsOthersWaiting() {
				d.data = nil
				d.Release()
			}
		}
	}
}
