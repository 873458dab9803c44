package kafka

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/transport/sockets"
)

// output is the writing half of a socket. A response that the socket takes at once is written by
// the actor's goroutine. For the rest, and for records in files, a goroutine runs as long as there
// is something to write.
type output struct {
	*socket
	queue      []*Response
	writing    bool // the goroutine runs
	closing    bool
	failed     bool
	sent       int // bytes of the first response that are written already
	tryBytes   []byte
	tryWritten int
	// writes counts the writes that the goroutine has begun.
	writes atomic.Int64
}

const (
	// inlineBytesMax is the largest response that is written without a goroutine.
	inlineBytesMax = 64 << 10
	// copyBytesMax is the largest slice of a log that is copied into a vectored write, rather than
	// sent by the kernel.
	copyBytesMax = 16 << 10
	// vectoredWriteBytes is how many bytes a vectored write collects.
	vectoredWriteBytes = 256 << 10
	// scarceCopyBytes is the size of a buffer for copies while their share of memory is used up.
	scarceCopyBytes = 16 << 10
)

// Respond writes a response after all earlier ones.
func (s *socket) Respond(a *Response) {
	o := &s.output
	s.mu.Lock()
	defer s.mu.Unlock()
	if o.failed || s.closed {
		a.Finish()
		return
	}
	s.window.AddUnwritten(1)
	o.queue = append(o.queue, a)
	if !o.writing && len(o.queue) == 1 && o.writeInline(a) {
		return
	}
	if watch := a.WatchReader(o.writes.Load()); watch != nil {
		go o.watchReader(watch)
	}
	if !o.writing {
		o.writing = true
		go o.write()
	}
}

// writeInline writes a response if the socket takes it at once.
func (o *output) writeInline(a *Response) bool {
	if len(a.Slices) > 0 || len(a.Bytes) > inlineBytesMax || !o.writeAtOnce(a.Bytes) {
		return false
	}
	o.queue = o.queue[:0]
	o.sent = 0
	o.window.AddUnwritten(-1)
	a.Finish()
	return true
}

// writeAtOnce writes what the socket takes at once, and reports whether that was everything. The
// goroutine will meet the error if there is one.
func (o *output) writeAtOnce(b []byte) bool {
	if o.records != nil {
		return o.writeRecords(b)
	}
	if o.raw == nil {
		return false
	}
	o.tryBytes = b
	if o.raw.Write(o.tryWrite) != nil {
		return false
	}
	o.sent = o.tryWritten
	return o.sent == len(b)
}

// tryWrite writes without blocking.
func (o *output) tryWrite(fd uintptr) bool {
	o.tryWritten = sockets.WriteNow(fd, o.tryBytes)
	return true
}

// Close ends the connection when all responses are written.
func (s *socket) Close() {
	s.mu.Lock()
	s.output.closing = true
	s.change.Broadcast()
	idle := !s.output.writing
	s.mu.Unlock()
	if idle {
		s.closeNow()
	}
}

// write writes responses until there are none.
func (o *output) write() {
	for batch := o.nextBatch(nil); batch != nil; batch = o.nextBatch(batch) {
		if err := o.sendBatch(batch); err != nil {
			o.fail(batch, err)
			return
		}
	}
}

// nextBatch finishes the responses that were written, and returns those to write next; nil if there
// are none.
func (o *output) nextBatch(written []*Response) []*Response {
	for _, a := range written {
		a.Finish()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.window.AddUnwritten(-len(written))
	if len(written) > 0 {
		o.change.Signal()
	}
	if len(o.queue) == 0 {
		o.writing = false
		if o.closing {
			go o.closeNow()
		}
		return nil
	}
	batch := o.queue
	o.queue = nil
	return batch
}

// isClientGone reports whether a write has failed because of the client, and not of a log's file.
func isClientGone(err error) bool {
	return errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) || isTimeout(err)
}

// fail drops the responses that are not written and ends the connection.
func (o *output) fail(batch []*Response, err error) {
	o.mu.Lock()
	rest := o.queue
	o.queue = nil
	o.failed = true
	o.writing = false
	o.window.unwritten = 0
	o.mu.Unlock()
	for _, a := range append(batch, rest...) {
		a.Finish()
	}
	o.writeFailed.Store(isClientGone(err))
	o.readFailed.Store(!isClientGone(err) && !errors.Is(err, net.ErrClosed))
	o.closeNow()
	if !errors.Is(err, net.ErrClosed) && !errors.Is(err, syscall.EPIPE) && !errors.Is(err, syscall.ECONNRESET) {
		o.listener.opts.Log.Info("responses could not be written", "remote", o.Remote(), "err", err)
	}
}

// sendBatch writes responses: bytes and small slices together, large slices by the kernel.
func (o *output) sendBatch(batch []*Response) error {
	if o.records != nil {
		return o.sendEncrypted(batch)
	}
	g := vectoredWrite{o: o}
	defer g.recycle()
	for _, a := range batch {
		at := o.sent
		o.sent = 0
		for i := range a.Slices {
			cut := &a.Slices[i]
			if err := g.addInChunks(a.Bytes[at:cut.At]); err != nil {
				return err
			}
			at = cut.At
			if joinsVectoredWrite(&cut.Slice) {
				if err := g.addSlice(&cut.Slice); err != nil {
					return err
				}
				continue
			}
			if err := g.flush(); err != nil {
				return err
			}
			if err := o.sendSlice(&cut.Slice); err != nil {
				return err
			}
		}
		if err := g.addInChunks(a.Bytes[at:]); err != nil {
			return err
		}
	}
	return g.flush()
}

// joinsVectoredWrite reports whether a slice has too few bytes in a file to be sent by itself.
func joinsVectoredWrite(s *logview.Slice) bool {
	if _, inMemory := s.File.(*logview.Memory); inMemory || s.Bytes <= copyBytesMax {
		return true
	}
	_, inFile := vfs.Sendable(s.File, s.Position, s.Bytes)
	return inFile <= copyBytesMax && s.Bytes <= vectoredWriteBytes
}

// vectoredWrite collects bytes for one vectored write.
type vectoredWrite struct {
	o     *output
	list  net.Buffers
	bytes int
	// copies has the records that the list takes from files.
	copies []byte
}

func (g *vectoredWrite) add(b []byte) error {
	if len(b) == 0 {
		return nil
	}
	g.list = append(g.list, b)
	g.bytes += len(b)
	if g.bytes >= vectoredWriteBytes {
		return g.flush()
	}
	return nil
}

// addInChunks adds bytes so that each chunk has a deadline of its own.
func (g *vectoredWrite) addInChunks(b []byte) error {
	for chunk := range slices.Chunk(b, vectoredWriteBytes) {
		if err := g.add(chunk); err != nil {
			return err
		}
	}
	return nil
}

// addSlice reads a slice into memory, unless it is there.
func (g *vectoredWrite) addSlice(s *logview.Slice) error {
	if memory, ok := s.File.(*logview.Memory); ok {
		return g.addInChunks(memory.Bytes()[s.Position:][:s.Bytes])
	}
	for at := 0; at < s.Bytes; {
		if g.copies == nil {
			g.copies = g.o.takeCopyBuffer(vectoredWriteBytes)
		}
		from := len(g.copies)
		g.copies = g.copies[:min(from+s.Bytes-at, cap(g.copies))]
		b := g.copies[from:]
		if _, err := readFull(s.File, b, s.Position+int64(at)); err != nil {
			return err
		}
		at += len(b)
		if err := g.add(b); err != nil {
			return err
		}
		if len(g.copies) == cap(g.copies) {
			if err := g.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (g *vectoredWrite) flush() error {
	if g.bytes == 0 {
		return nil
	}
	if err := g.o.setWriteDeadline(); err != nil {
		return err
	}
	list := g.list
	_, err := list.WriteTo(g.o.conn)
	g.recycle()
	return err
}

func (g *vectoredWrite) recycle() {
	g.o.returnCopyBuffer(g.copies)
	clear(g.list)
	g.list = g.list[:0]
	g.copies = nil
	g.bytes = 0
}

// takeCopyBuffer returns an empty buffer for records on their way from a file to the socket. A
// client that reads nothing keeps it for Limits.Stall, so it is small if many are in use.
func (o *output) takeCopyBuffer(size int) []byte {
	share := o.listener.opts.Memory.responses
	if share.Bytes() >= share.BytesMax() {
		size = scarceCopyBytes
	}
	b := bufpool.Get(size)
	share.Add(int64(cap(b)))
	return b
}

func (o *output) returnCopyBuffer(b []byte) {
	if b != nil {
		o.listener.opts.Memory.responses.Release(int64(cap(b)))
		bufpool.Put(b)
	}
}

// setWriteDeadline has the next write fail if the client reads nothing for Limits.Stall.
func (o *output) setWriteDeadline() error {
	o.writes.Add(1)
	return o.conn.SetWriteDeadline(time.Now().Add(o.listener.limits.Stall))
}

// sendSlice sends a range of a file, without a copy if possible.
func (o *output) sendSlice(s *logview.Slice) error {
	if file, inFile := vfs.Sendable(s.File, s.Position, s.Bytes); inFile > 0 && o.raw != nil {
		sent, err := o.sendFile(file, s.Position, inFile)
		if sent == s.Bytes {
			return nil
		}
		if err != nil && !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
		s = &logview.Slice{File: s.File, Position: s.Position + int64(sent), Bytes: s.Bytes - sent}
	}
	b := o.takeCopyBuffer(vectoredWriteBytes)
	defer o.returnCopyBuffer(b)
	for at := 0; at < s.Bytes; {
		chunk := b[:min(cap(b), s.Bytes-at)]
		if _, err := readFull(s.File, chunk, s.Position+int64(at)); err != nil {
			return err
		}
		if err := o.setWriteDeadline(); err != nil {
			return err
		}
		n, err := o.conn.Write(chunk)
		at += n
		if err != nil {
			return err
		}
	}
	return nil
}

func readFull(f io.ReaderAt, b []byte, at int64) (int, error) {
	n, err := f.ReadAt(b, at)
	if n < len(b) {
		return n, fmt.Errorf("the log file is %d bytes short at %d: %w", len(b)-n, at, err)
	}
	return n, nil
}
