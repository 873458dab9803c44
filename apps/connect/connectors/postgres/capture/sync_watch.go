package capture

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// catalogVersionSQL is a cheap hint that the catalog has changed. It misses changes of roles.
const catalogVersionSQL = `SELECT sum(hashtext(xmin::text))::text FROM (SELECT xmin FROM pg_namespace
	UNION ALL SELECT xmin FROM pg_class WHERE oid >= 16384 UNION ALL SELECT xmin FROM pg_enum
	UNION ALL SELECT xmin FROM pg_attribute WHERE attrelid >= 16384 AND attnum > 0
	UNION ALL SELECT xmin FROM pg_publication_rel) versions`

// catalogWatch reads the catalog when it may have changed. Its pauses grow with the catalog.
type catalogWatch struct {
	known []*catalogTable
	// commits is the server's snapshot before the last look. Each commit changes it.
	commits string
	// version is the result of catalogVersionSQL, and pause the time until the next look.
	version string
	pause   time.Duration
	// These describe the last reading of the whole catalog.
	readCommits string
	readAt      time.Time
	readTook    time.Duration
}

// look reports whether anything was committed since the last call, and whether it has read the
// catalog again. An idle server gets one trivial query.
func (w *catalogWatch) look(ctx context.Context, d *database) (isActive, hasRead bool, err error) {
	const pauseMin, pauseMax = 500 * time.Millisecond, 10 * time.Second
	before, began := *w, time.Now()
	if err := d.scan(ctx, "SELECT txid_current_snapshot()::text", nil, &w.commits); err != nil {
		return false, false, err
	}
	if w.commits != before.commits {
		if err := d.scan(ctx, catalogVersionSQL, nil, &w.version); err != nil {
			return false, false, err
		}
	}
	w.pause = min(max(pauseMin, 10*time.Since(began)), pauseMax)
	ageMax := max(10*w.pause, min(100*w.readTook, time.Minute))
	if w.commits == w.readCommits {
		ageMax *= 10
	}
	if w.version == before.version && time.Since(w.readAt) <= ageMax {
		return w.commits != before.commits, false, nil
	}
	began = time.Now()
	w.known, err = d.readCatalog(ctx, d.syncPublication())
	w.readCommits = w.commits
	w.readAt = time.Now()
	w.readTook = w.readAt.Sub(began)
	return true, true, err
}

// publishingTime bounds the work between two looks. Each round of it costs two readings.
func (w *catalogWatch) publishingTime() time.Duration {
	return min(max(time.Second, 20*w.readTook), 5*time.Second)
}

// watchCatalog publishes tables, and asks for a survey whenever the catalog changes.
func (s *syncer) watchCatalog(ctx context.Context, revision string) error {
	d, err := s.options.connectForSync(ctx)
	if err != nil {
		return err
	}
	defer d.close()
	p := publisher{database: d, failures: map[uint32]publishFailure{}}
	for w := (catalogWatch{}); delay.For(ctx, w.pause); {
		if now, err := d.readRevision(ctx); err != nil || now != revision {
			return cmp.Or(err, errRepublished)
		}
		risks, err := d.readRisks(ctx)
		if err != nil {
			return err
		}
		risks.report(s.options)
		s.feedback.avoidsStandby.Store(risks.takesAnyStandby)
		if err := s.tendPublication(ctx, &p, &w); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

func (s *syncer) tendPublication(ctx context.Context, p *publisher, w *catalogWatch) error {
	before := w.known
	isActive, hasRead, err := w.look(ctx, p.database)
	if err != nil || (!isActive && len(p.failures) == 0) {
		return err
	}
	if hasRead {
		if !slices.EqualFunc(w.known, before, (*catalogTable).equals) {
			s.needsSurvey.Store(true)
		}
		if err := p.reportTables(ctx, w.known); err != nil {
			return err
		}
	}
	hasAltered, err := p.publishChosen(ctx, w.known, w.publishingTime())
	if err != nil {
		return err
	}
	if hasAltered {
		w.pause = 0
	}
	s.task.Report("not published", p.describeFailures())
	return nil
}
