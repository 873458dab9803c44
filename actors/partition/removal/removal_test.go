package removal

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// state returns a log of leader epoch 3 from offset 10 to 100, committed up to 50, with changes.
func state(changes ...func(*State)) State {
	s := State{Leadership: &message.Leadership{}, HighWatermark: 50, Committed: 50, Start: 10, End: 100, LastEpoch: 3}
	s.Leadership.Config.CleanupDelete = true
	for _, change := range changes {
		change(&s)
	}
	return s
}

func leads(s *State)     { s.Leads = true }
func reverted(s *State)  { s.Leadership.SetAsideFirst = true }
func setAside(s *State)  { s.LogSetAside = true }
func unclean(s *State)   { s.Leadership.UncleanEpoch = 5 }
func compared(s *State)  { s.Compared = true }
func unknown(s *State)   { s.HighWatermark = -1 }
func compacted(s *State) { s.Compacted = true }

func empty(s *State) {
	s.Start = s.End
	s.LastEpoch = -1
}

func tier(lastEpoch int32) func(*State) {
	return func(s *State) { s.Leadership.Tier = &logview.Tier{End: 200, LastEpoch: lastEpoch} }
}

func TestHolds(t *testing.T) {
	type verdicts struct {
		removableEnd                          int64
		setAsideLog, setAsideMoved, lostState bool
	}
	for name, c := range map[string]struct {
		state State
		want  verdicts
	}{
		"no hold":                   {state(), verdicts{removableEnd: 50}},
		"no high watermark":         {state(unknown), verdicts{removableEnd: -1}},
		"reverted":                  {state(reverted), verdicts{removableEnd: -1, setAsideLog: true}},
		"reverted and set aside":    {state(reverted, setAside), verdicts{removableEnd: 50}},
		"uncompared":                {state(unclean), verdicts{removableEnd: -1, setAsideMoved: true}},
		"compared":                  {state(unclean, compared), verdicts{removableEnd: 50}},
		"written since":             {state(unclean, func(s *State) { s.LastEpoch = 5 }), verdicts{removableEnd: 50}},
		"both holds":                {state(reverted, unclean), verdicts{removableEnd: -1, setAsideLog: true, setAsideMoved: true}},
		"set aside, not compared":   {state(reverted, setAside, unclean), verdicts{removableEnd: -1, setAsideMoved: true}},
		"compared, not set aside":   {state(reverted, unclean, compared), verdicts{removableEnd: -1, setAsideLog: true}},
		"empty and uncompared":      {state(empty, unclean), verdicts{removableEnd: -1, setAsideMoved: true, lostState: true}},
		"empty and compared":        {state(empty, unclean, compared), verdicts{removableEnd: 50}},
		"empty without an election": {state(empty), verdicts{removableEnd: -1, setAsideMoved: true}},
	} {
		s := c.state
		got := verdicts{s.RemovableEnd(), s.MustSetAsideLog(), s.MustSetAsideReplica(&message.SetAsideReplica{UnlessCompared: true}), s.MayHaveLostState()}
		if got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
		if !s.MustSetAsideReplica(&message.SetAsideReplica{}) {
			t.Errorf("%s: a replica that a recovery does not know is deleted without a copy", name)
		}
	}
}

func TestCheckDeleteRecords(t *testing.T) {
	for name, c := range map[string]struct {
		state  State
		target int64
		want   message.Code
	}{
		"up to the high watermark": {state(leads), 50, message.OK},
		"above it":                 {state(leads), 51, message.OffsetOutOfRange},
		"negative":                 {state(leads), -2, message.OffsetOutOfRange},
		"no high watermark":        {state(leads, unknown), 0, message.OffsetNotAvailable},
		"follower":                 {state(), 20, message.NotLeaderOrFollower},
		"internal topic":           {state(leads, func(s *State) { s.Leadership.Internal = true }), 20, message.InvalidTopicException},
		"only compacted":           {state(leads, func(s *State) { s.Leadership.Config.CleanupDelete = false }), 20, message.PolicyViolation},
		"reverted":                 {state(leads, reverted), 20, message.KafkaStorageError},
		"reverted and set aside":   {state(leads, reverted, setAside), 20, message.OK},
		"tier that is not changed": {state(leads, tier(3)), 20, message.KafkaStorageError},
		"tiered":                   {state(leads, tier(3), func(s *State) { s.Leadership.Config.Remote.Enabled = true }), 20, message.OK},
	} {
		if got := c.state.CheckDeleteRecords(c.target); got != c.want {
			t.Errorf("%s: code %d, want %d", name, got, c.want)
		}
	}
}

func TestTruncations(t *testing.T) {
	const none = -1
	through81 := func(s *State) { s.CompactedThrough = 81 }
	branched := message.UncleanElections{{LeaderEpoch: 5, Base: message.ElectionBase{Known: true, Epoch: 3, End: 70}}}
	for name, c := range map[string]struct {
		got       Truncation
		to        int64
		fully     bool
		asideFrom int64
	}{
		"uncommitted tail":              {state().Diverged(50), 50, false, none},
		"committed tail":                {state().Diverged(49), 49, false, 49},
		"tail of a lost history":        {state(unclean).Diverged(80), 80, false, 80},
		"the same, compared":            {state(unclean, compared).Diverged(80), 80, false, 80},
		"compacted":                     {state(compacted).Diverged(80), 80, false, none},
		"compacted in a lost history":   {state(compacted, unclean).Diverged(80), 0, true, 80},
		"compacted with the tail":       {state(through81).Diverged(80), 0, true, none},
		"rewind to a cut":               {state().Rewind(message.Rewind{Cause: message.RewindToCut, To: 80}), 80, false, 80},
		"rewind below the start":        {state().Rewind(message.Rewind{Cause: message.RewindDiverged, To: 5}), 5, true, 10},
		"rewind of an empty log":        {state(empty).Rewind(message.Rewind{Cause: message.RewindDiverged}), 0, true, none},
		"rewind of an outdated log":     {state().Rewind(message.Rewind{Cause: message.RewindOutdated}), 0, true, 10},
		"rewind below compaction":       {state(through81).Rewind(message.Rewind{Cause: message.RewindDiverged, To: 80}), 0, true, 80},
		"behind the leader's start":     {state().StartOver(120, -1), 120, true, none},
		"start below the log's":         {state().StartOver(0, -1), 0, true, 10},
		"no point of divergence":        {state(unclean).StartOver(120, -1), 120, true, 10},
		"leader has all":                {state(unclean).StartOver(0, 100), 0, true, none},
		"nothing to set aside":          {state(unclean, empty).StartOver(0, -1), 0, true, none},
		"tier of the same epoch":        {state(unclean, tier(3)).RestartAtTier(nil), 200, true, none},
		"tier of a later epoch":         {state(tier(4)).RestartAtTier(nil), 200, true, none},
		"tier of an earlier epoch":      {state(tier(2)).RestartAtTier(nil), 200, true, 10},
		"tier that is deleted":          {state(unclean, tier(-1)).RestartAtTier(nil), 200, true, none},
		"tier of another history":       {state(unclean, tier(6)).RestartAtTier(branched), 200, true, 70},
		"tier before the election":      {state(unclean, tier(4)).RestartAtTier(branched), 200, true, none},
		"tier after an unknown history": {state(unclean, tier(6)).RestartAtTier(nil), 200, true, 10},
	} {
		if g := c.got; g.To != c.to || g.Fully != c.fully || g.SetAside != (c.asideFrom != none) || g.SetAside && g.From != c.asideFrom {
			t.Errorf("%s: %+v, want to %d, fully %v, set aside from %d", name, g, c.to, c.fully, c.asideFrom)
		}
	}
}
