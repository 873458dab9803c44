package records

import (
	"encoding/json"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

const (
	// writeTimeout is how long a browser may take for one event, or for one piece of a file.
	writeTimeout = 30 * time.Second
	// progressInterval is the time between the events of a search.
	progressInterval = 200 * time.Millisecond

	// tailRate is how many records a tail shows in a second, and tailBurst how many at once.
	tailRate  = 50
	tailBurst = 100
	// A tail searches for at most tailPatience, and then pauses for tailPause and longer for many
	// partitions.
	tailPatience       = 500 * time.Millisecond
	tailPause          = 400 * time.Millisecond
	tailPartitionPause = 500 * time.Microsecond
)

// event changes a list in the browser.
type event struct {
	// Rows are in the order in which they are added.
	Rows    template.HTML `json:"rows"`
	Notices template.HTML `json:"notices"`
	Footer  template.HTML `json:"footer,omitempty"`
	// Skipped counts the offsets that a tail has left out before the rows.
	Skipped int64 `json:"skipped,omitempty"`
	// Resume is the address of the events after this one; empty: there are none.
	Resume string `json:"resume,omitempty"`
	// IsLast is set if the browser is to connect to Resume now.
	IsLast bool `json:"last,omitempty"`
}

// eventStream sends server-sent events.
type eventStream struct {
	w http.ResponseWriter
	r *web.Request
	// isOver reports whether the next event must be the last.
	isOver func() bool
}

func (s eventStream) send(e event, rows []row, notices, footer web.Block) (err error) {
	e.Rows, err = s.r.Render(web.Custom{Template: "records-rows", Data: rows})
	if err == nil {
		e.Notices, err = s.r.Render(notices)
	}
	if err == nil && footer != nil {
		e.Footer, err = s.r.Render(footer)
	}
	if err != nil {
		return err
	}
	line, _ := json.Marshal(e) // it has only texts and a number
	control := http.NewResponseController(s.w)
	_ = control.SetWriteDeadline(time.Now().Add(writeTimeout)) // not every writer has one
	if _, err := fmt.Fprintf(s.w, "data: %s\n\n", line); err != nil {
		return err
	}
	return control.Flush()
}

// stream runs a source of events for the selection of an address. An error is the last event.
func (s *section) stream(w http.ResponseWriter, r *web.Request, run func(*selection, eventStream) error) error {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no")
	if r.HTTP.Method == http.MethodHead {
		return nil
	}
	isOver, end := s.turns.begin(r)
	defer end()
	events := eventStream{w, r, isOver}
	v, err := s.open(r, r.Value("uncommitted") != "")
	if err == nil {
		defer v.Close()
		err = run(v, events)
	}
	if err != nil && r.Context().Err() == nil {
		stopped := web.Custom{Template: "records-footer", Data: footer{Status: "Stopped."}}
		_ = events.send(event{}, nil, problem(err), stopped) // it fails only if the browser has left
	}
	return nil
}

// search sends the rest of a page.
func (s *section) search(w http.ResponseWriter, r *web.Request) error {
	return s.stream(w, r, func(v *selection, events eventStream) error {
		p, err := v.newPager()
		if err != nil {
			return err
		}
		for {
			var rows []row
			for sent := time.Now(); !p.scan.IsDone() && time.Since(sent) < progressInterval; {
				more, err := p.step()
				rows = append(rows, more...)
				if err != nil {
					_ = events.send(event{Resume: p.resumeAddress()}, rows, v.notices(), nil) // the error follows
					return err
				}
			}
			if p.scan.IsDone() {
				return events.send(event{}, rows, v.notices(), p.footer(false))
			}
			e := event{Resume: p.resumeAddress(), IsLast: events.isOver()}
			if err := events.send(e, rows, v.notices(), p.footer(true)); err != nil || e.IsLast {
				return err
			}
		}
	})
}

// tail sends the newest records after a cursor, again and again. It does not read those that it
// skips, so its cost does not grow with the topic's rate.
func (s *section) tail(w http.ResponseWriter, r *web.Request) error {
	return s.stream(w, r, func(v *selection, events eventStream) error {
		last, err := v.cursor("after", v.end())
		allowance := float64(tailBurst)
		if r.Value("turn") != "" {
			allowance = tailRate * tailPause.Seconds()
		}
		for err == nil {
			end := v.end().Or(last)
			var rows []row
			e := event{Resume: address(r, "records-tail", "live", "on", "after", end.String()), IsLast: events.isOver()}
			if e.IsLast {
				e.Resume += "&turn=on"
			}
			rows, e.Skipped, err = v.newest(last.Or(end), end, int(allowance))
			if err == nil {
				err = events.send(e, rows, v.notices(), nil)
			}
			if e.IsLast {
				return err
			}
			pause := tailPause + time.Duration(v.Count)*tailPartitionPause
			if err == nil && !delay.For(r.Context(), pause) {
				err = r.Context().Err()
			}
			if err == nil {
				err = v.Refresh(r.Context())
			}
			last = end
			allowance = min(allowance-float64(len(rows))+tailRate*pause.Seconds(), tailBurst)
		}
		return err
	})
}

// newest returns the newest matches between two cursors, the oldest first, and the number of the
// offsets before them that it has left out.
func (v *selection) newest(low, high read.Cursor, limit int) (rows []row, skipped int64, err error) {
	scan := read.NewScan(v.Topic, read.Search[row]{From: high, To: low, Backward: true, Limit: limit, Match: v.filter.Match, Row: v.newRow})
	for began := time.Now(); err == nil && !scan.IsDone() && (time.Since(began) < tailPatience || !v.isFiltered && len(rows) == 0); {
		var more []row
		more, err = scan.Step(v.r.Context())
		rows = append(rows, more...)
	}
	slices.Reverse(rows)
	return rows, v.Between(low, scan.Cursor()), err
}
