package files

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// printing admits one write to standard output, so that a reader that hangs holds one buffer only.
var printing = make(chan struct{}, 1)

// printer writes lines to standard output, at least once.
type printer struct {
	lines
	task *connect.SinkTask
	out  io.Writer
}

func (p *printer) Put(ctx context.Context, records []connect.Record) (err error) {
	p.reset()
	for i := 0; i < len(records) && err == nil; i++ {
		err = p.add(ctx, p.task, &records[i])
	}
	if _, isStop := errors.AsType[*connect.StopError](err); err != nil && !isStop {
		return err
	}
	return cmp.Or(p.print(ctx), err)
}

func (p *printer) print(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, time.Minute, errors.New("nothing reads the worker's standard output"))
	defer cancel()
	done := make(chan error, 1)
	select {
	case printing <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	go func() {
		_, err := p.out.Write(p.buffer)
		<-printing
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (*printer) Flush(context.Context, connect.Checkpoints) error { return nil }

func (*printer) Close() error { return nil }
