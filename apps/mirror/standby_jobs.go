package mirror

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/readiness"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// runChecked runs a verification, a promotion or a failover, and adds the standby's gaps. Their
// sentences are also among the differences or notes, which is where older commands look.
func (c *conductor) runChecked(ctx context.Context, q *protocol.MirrorJob, by caller) (protocol.MirrorResult, error) {
	var r protocol.MirrorResult
	var gaps readiness.Gaps
	var err error
	switch q.Op {
	case protocol.MirrorVerify:
		r.Verification, gaps, err = c.verifyStandby(ctx, q, by)
	case protocol.MirrorPromote:
		r.Promotion, gaps, err = c.promote(ctx, q, by)
	default:
		r.Promotion, gaps, err = c.failOver(ctx, q)
	}
	r.Gaps = gaps.Report()
	if r.Promotion != nil {
		r.Promotion.Notes = append(r.Promotion.Notes, gaps.Sentences()...)
	}
	return r, err
}

// refresh brings all facts up to date, as far as the source answers. The gaps report what it could
// not read.
func (s *standby) refresh(ctx context.Context) {
	began, w := time.Now(), s.watcher
	if _, m := s.mirror(); m == nil || m.State >= message.MirrorFailedOver {
		return
	}
	o, img := w.observe(ctx, true)
	if img == nil || o.sourceErr != nil {
		return
	}
	_ = s.readSource(ctx, true)
	if img.Mirror(s.name).State == message.MirrorRunning {
		s.report(ctx, topicsProblem, w.topics.sync(ctx, true))
		w.cuts.state.mustReread.Store(true)
		delay.Wake(w.wake)
		_ = await(ctx, func() bool {
			return len(s.lastingProblems()) == 0 && (!s.hasCuts || w.cuts.lastApplied().After(began))
		})
	}
	_, _ = s.replanStreams(true) // the watcher reports the error
}

// gapsOf returns the gaps that concern a job.
func (s *standby) gapsOf(named selection) readiness.Gaps {
	img, m := s.mirror()
	if m == nil {
		return nil
	}
	if named.isWhole() {
		return s.gaps(img, m)
	}
	patterns := map[string][]string{protocol.GapTopic: named.topics, protocol.GapGroup: named.groups}
	return s.gaps(img, m).Of(func(kind, name string) bool { return matchesAny(patterns[kind], name) })
}

// gapsError returns nil without gaps. It is complete by itself, since older commands print no
// result with an error.
func gapsError(outcome string, gaps readiness.Gaps, remedy string) error {
	if len(gaps) == 0 {
		return nil
	}
	return fmt.Errorf("%s. %s %s", outcome, text.Clip(strings.Join(gaps.Sentences(), " "), 2000), remedy)
}

// refusePromotion returns nil unless a promotion would leave something behind for good.
func (s *standby) refusePromotion(gaps readiness.Gaps) error {
	return gapsError("the promotion is refused", gaps.From(readiness.RefusesPromotion), "Fix that, or name the "+
		"others with --topic and --group. `troupe mirror failover "+s.name+"` opens the topics as they are")
}

// failOver never waits for the source, and no gap keeps it from opening the other topics.
func (c *conductor) failOver(ctx context.Context,
	q *protocol.MirrorJob) (*protocol.MirrorPromotion, readiness.Gaps, error) {
	named, s := selection{topics: q.Topics}, c.watcher.standby
	if q.DryRun && c.watcher.last().sourceErr == nil {
		bounded, cancel := context.WithTimeout(ctx, requestTimeout)
		s.refresh(bounded)
		cancel()
	}
	var notes []string
	err := insist(ctx, func() (err error) {
		notes, err = s.releaseSubjects(ctx, named, q.DryRun)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	known := c.failover.caveatsOf(named)
	gaps := known.gaps
	result, err := c.failover.run(ctx, q, known)
	if result == nil {
		return nil, gaps, err
	}
	if !q.DryRun {
		gaps = gaps.AfterFailover()
	}
	img, refusals := c.node.Image(), s.last().streams.refusals
	result.Notes = append(result.Notes, notes...)
	result.Topics = slices.DeleteFunc(result.Topics, func(name string) bool {
		if q.DryRun {
			return refusals[name] != ""
		}
		t := c.copyOf(img, name)
		return t == nil || t.IsMirrored()
	})
	skipped, opened := gaps.From(readiness.FailsFailover), text.Plural(len(result.Topics), "topic")
	switch {
	case err != nil:
		err = fmt.Errorf("the failover has made %s writable, but is incomplete: %w", opened, err)
	case q.DryRun:
		err = gapsError("a failover would be incomplete", skipped, "With --yes it makes "+opened+" writable anyway")
	default:
		err = gapsError("the failover is incomplete", skipped, "It has made "+opened+" writable")
	}
	return result, gaps, err
}
