package task

import (
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// acceptedLossesShown bounds the accepted losses that a status names. The log names all.
const acceptedLossesShown = 10

// lossReporter returns the run's [connect.Losses.Report].
func (u *run) lossReporter() func(connect.Loss) {
	var count int
	var shown []string
	return func(l connect.Loss) {
		name, cause := u.plan.Redact(text.Clip(l.Name(), 300)), u.plan.Redact(l.Cause)
		u.log.Warn("a loss is accepted by the connector's settings", "name", name, "cause", cause)
		count++
		if len(shown) < acceptedLossesShown {
			shown = append(shown, text.Escape(name)+" ("+cause+")")
		}
		u.report.setDetail(tablestatus.AcceptedLosses, text.Count(count)+": "+strings.Join(shown, ", "))
	}
}
