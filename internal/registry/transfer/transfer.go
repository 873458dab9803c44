// Package transfer copies one schema registry into another through their REST APIs, with the IDs.
// It reads both whole and plans every change before it makes the first. It never writes to the
// source, and a copy that was interrupted can be run again.
package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// Options are those of Copy.
type Options struct {
	// Context gets the source's default context. It is empty, or like ":.old:".
	Context string
	// Excludes reports whether a subject of the source is left out.
	Excludes func(subject string) bool
	DryRun   bool
}

// Action is the kind of a Change.
type Action string

// The actions of a copy.
const (
	Import     Action = "import"
	SoftDelete Action = "soft-delete"
	Configure  Action = "configure"
	// EndImport ends the mode IMPORT that an interrupted copy has left.
	EndImport Action = "end-import"
)

// Change is a write to the target.
type Change struct {
	Action Action `json:"action"`
	// Subject is a context, or empty, for a config of one.
	Subject string         `json:"subject"`
	Version int            `json:"version,omitempty"`
	ID      int32          `json:"id,omitempty"`
	Config  map[string]any `json:"config,omitempty"`
	Done    bool           `json:"done"`
	body    *version
}

// Report is what a copy has found and done.
type Report struct {
	// Subjects counts those of the source, and Present its versions that the target had already.
	Subjects  int      `json:"subjects"`
	Present   int      `json:"present"`
	Changes   []Change `json:"changes"`
	Conflicts []string `json:"conflicts"`
	Notes     []string `json:"notes"`
}

func (r *Report) add(c Change) { r.Changes = append(r.Changes, c) }

func (r *Report) conflict(format string, values ...any) {
	r.Conflicts = append(r.Conflicts, fmt.Sprintf(format, values...))
}

func (r *Report) note(format string, values ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, values...))
}

// ErrConflicts is the error for a Report with conflicts.
var ErrConflicts = errors.New("there are conflicts, so nothing is copied")

// Copy returns a report unless a registry cannot be read. It wraps only the errors of the target.
func Copy(ctx context.Context, from, to *rest.Client, o Options) (*Report, error) {
	source, err := registry{from}.read(ctx, o.Excludes)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), fmt.Errorf("the source: %v", err))
	}
	source, err = source.into(o.Context)
	if err != nil {
		return nil, err
	}
	w := &writer{registry: registry{to}, modes: map[string]string{}}
	target, err := w.read(ctx, func(string) bool { return false })
	if err != nil {
		return nil, err
	}
	report := plan(source, target)
	if report.Subjects == 0 {
		report.Notes = append(report.Notes, "The source lists no subject to copy. "+
			"A registry hides those that its user may not read: check that user's rights, and any exclusions.")
	}
	if err := w.readModes(ctx, source, report); err != nil {
		return nil, err
	}
	if len(report.Conflicts) > 0 {
		return report, ErrConflicts
	}
	if o.DryRun {
		return report, nil
	}
	for i, c := range report.Changes {
		if err := w.apply(ctx, c); err != nil {
			return report, errors.Join(fmt.Errorf("%s %q: %w", c.Action, c.Subject, err), w.endImport(ctx))
		}
		report.Changes[i].Done = true
	}
	return report, w.endImport(ctx)
}

// writer changes the target. Only one subject at a time is in the mode IMPORT, which refuses the
// registrations of clients.
type writer struct {
	registry
	// modes are the subjects' own, from before the copy.
	modes     map[string]string
	importing string
}

type mode struct {
	Mode string `json:"mode"`
}

const importMode, usualMode = "IMPORT", "READWRITE"

func (w *writer) readModes(ctx context.Context, source *content, report *Report) error {
	changed := map[string]bool{}
	for _, c := range report.Changes {
		changed[c.Subject] = true
	}
	for _, scope := range slices.Sorted(maps.Keys(changed)) {
		inForce := mode{usualMode}
		if err := w.find(ctx, scopePath("/mode", scope), &inForce, sr.DefaultToGlobal); err != nil {
			return err
		}
		if inForce.Mode != usualMode && inForce.Mode != importMode {
			report.conflict("%s has the mode %s here.", cmp.Or(scope, "The registry"), inForce.Mode)
		}
	}
	for _, subject := range slices.Sorted(maps.Keys(source.subjects)) {
		var own mode
		if err := w.find(ctx, scopePath("/mode", subject), &own); err != nil {
			return err
		}
		w.modes[subject] = own.Mode
		if own.Mode == importMode {
			report.add(Change{Action: EndImport, Subject: subject})
		}
	}
	return nil
}

func (w *writer) apply(ctx context.Context, c Change) error {
	if c.Action != Import || c.Subject != w.importing {
		if err := w.endImport(ctx); err != nil {
			return err
		}
	}
	switch c.Action {
	case SoftDelete:
		return unlessAbsent(w.do(ctx, http.MethodDelete, Place{c.Subject, c.Version}.path(), nil, nil))
	case Configure:
		return w.do(ctx, http.MethodPut, scopePath("/config", c.Subject), c.Config, nil)
	case EndImport:
		w.importing = c.Subject
		return w.endImport(ctx)
	}
	if w.importing == "" {
		w.importing = c.Subject
		err := w.do(ctx, http.MethodPut, scopePath("/mode", c.Subject), mode{importMode}, nil, sr.Force)
		if rest.Code(err) != 0 { // refused, so there is nothing to restore
			w.importing = ""
		}
		if err != nil {
			return err
		}
	}
	var got struct{ ID int32 }
	err := w.do(ctx, http.MethodPost, versionsPath(c.Subject), c.body, &got)
	if err == nil && got.ID != c.ID {
		return fmt.Errorf("the registry has given version %d the ID %d, and not %d", c.Version, got.ID, c.ID)
	}
	return err
}

// endImport restores the subject's mode, also after an interrupt.
func (w *writer) endImport(ctx context.Context) error {
	subject := w.importing
	if subject == "" {
		return nil
	}
	w.importing = ""
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 15*time.Second)
	defer cancel()
	if w.modes[subject] == usualMode {
		return w.do(ctx, http.MethodPut, scopePath("/mode", subject), mode{usualMode}, nil)
	}
	return unlessAbsent(w.do(ctx, http.MethodDelete, scopePath("/mode", subject), nil, nil))
}
