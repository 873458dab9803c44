package records

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/records/filter"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// omissions returns a notice for each reason why records of the selection may be missing.
func (v *selection) omissions() (notices []web.Notice) {
	var reasons []string
	failed := map[string][]string{}
	for _, p := range v.Partitions {
		if p.Err == nil {
			continue
		}
		reason := p.Err.Error()
		if failed[reason] == nil {
			reasons = append(reasons, reason)
		}
		failed[reason] = append(failed[reason], strconv.Itoa(int(p.ID)))
	}
	if len(reasons) > 0 {
		lines := make([]string, len(reasons))
		for i, reason := range reasons {
			lines[i] = "partition " + text.List(failed[reason]) + ": " + reason
		}
		notices = append(notices, web.Notice{Tone: web.Warning, Title: "Some partitions cannot be read",
			Text: "Their records are missing here.", Detail: text.Clip(strings.Join(lines, "\n"), 2000)})
	}
	if v.UnreadCount > 0 {
		var lines []string
		for _, u := range v.Unread {
			lines = append(lines, u.String())
		}
		notices = append(notices, web.Notice{Tone: web.Warning, Title: "Some batches cannot be read",
			Text: "The records of " + text.Count(v.UnreadCount) + " of them are missing here.", Detail: strings.Join(slices.Compact(lines), "\n")})
	}
	if err := v.filter.TooLarge; err != nil {
		notices = append(notices, web.Notice{Tone: web.Warning, Title: "Some records were not examined",
			Text: "A text search has no size limit.", Detail: err.Error()})
	}
	if v.isTimeUnsure {
		notices = append(notices, web.Notice{Tone: web.Neutral, Title: "The time in From is not an exact boundary",
			Text:   "Each partition keeps its order, so newer records can be among these. Without From, a filter on timestamp is exact.",
			Detail: "timestamps are out of order or could not all be checked, so older records may lie after this place"})
	}
	if err := v.decoder.Refusal(); err != nil {
		notices = append(notices, web.Notice{Tone: web.Warning, Title: "The schema registry has refused a schema",
			Text: "You may not have permission to read it. Its records are not decoded, and a search can miss them.", Detail: err.Error()})
	}
	if err := v.decoder.Outage(); err != nil {
		notices = append(notices, web.Notice{Tone: web.Warning, Title: "The schema registry does not answer",
			Text: "Records with a schema are not decoded, and a search can miss them.", Detail: err.Error()})
	}
	return notices
}

// held returns how many records of the selected partitions an open transaction holds back.
func (v *selection) held() (count int64) {
	for _, p := range v.Partitions {
		if p.Err == nil && !v.Uncommitted {
			count += p.End - p.Stable
		}
	}
	return count
}

// notices returns all that a list must add to its rows.
func (v *selection) notices() web.Block {
	notices := v.omissions()
	if v.filter.Failure != nil {
		reason, advice := v.filter.Failure.Error(), ""
		if filter.IsMissingField(v.filter.Failure) {
			advice = "has(value.name) tests for a field. "
		} else if strings.HasPrefix(reason, "no such overload") {
			advice = "A value has another type than its function needs: int(x), double(x), string(x) and timestamp(x) convert it. "
		}
		notices = append(notices, web.Notice{Tone: web.Neutral, Detail: text.Clip(reason, 300),
			Text: "The filter had no result for some records, which do not match. " + advice + "The first reason:"})
	}
	if held := v.held(); held > 0 && !v.isLive() {
		notices = append(notices, web.Notice{Tone: web.Neutral,
			Text:  fmt.Sprintf("An open transaction holds back the newest %s.", text.Plural(held, "record")),
			Links: []web.Link{{Text: "Show uncommitted records", URL: address(v.r, "records", "uncommitted", "on")}}})
	}
	return web.Custom{Template: "records-notices", Data: notices}
}
