package tablediff

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/term"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// Progress is how far a comparison has got. Any goroutine can print it.
type Progress struct {
	rows     atomic.Int64
	activity atomic.Pointer[string]
}

func (p *Progress) setTable(t *tableDiff, done, total int) {
	verb := "reading"
	if t.layout != nil {
		verb = "waiting for the copy of"
	}
	p.activity.Store(new(fmt.Sprintf("%d of %s done, %s %s", done, text.Plural(total, "table"), verb, t.report.Table)))
}

func (p *Progress) String() string {
	if activity := p.activity.Load(); activity != nil {
		return text.Plural(p.rows.Load(), "row") + " read, " + text.Escape(*activity)
	}
	return "connecting"
}

// show redraws one line in a terminal, and elsewhere prints a line now and then.
func (p *Progress) show(ctx context.Context, out io.Writer) (stop func()) {
	const clearLine = "\r\x1b[K"
	interval, width, before, after := 10*time.Second, 500, "", "\n"
	if file, isFile := out.(*os.File); isFile && os.Getenv("TERM") != "dumb" {
		if columns, _, err := term.GetSize(int(file.Fd())); err == nil && columns > 10 {
			interval, width, before, after = 200*time.Millisecond, columns-4, clearLine, ""
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	var printer sync.WaitGroup
	printer.Go(func() {
		for delay.For(ctx, interval) {
			fmt.Fprint(out, before, text.Clip(p.String(), width), after)
		}
		fmt.Fprint(out, before)
	})
	return func() {
		cancel()
		printer.Wait()
	}
}
