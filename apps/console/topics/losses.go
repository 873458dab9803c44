package topics

import (
	"net/http"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// checkProtection refuses the preview of a deletion that the broker would refuse. If the settings
// cannot be read, that is left to the broker.
func (t topic) checkProtection(r *web.Request) error {
	_ = t.survey.LoadSettings(r.Context(), t.survey.Topics, protocol.DeletionProtection)
	if protocol.IsProtected(t.Settings) {
		return web.Errorf(http.StatusConflict, "%s is protected from deletion. First set %s to false in its settings.",
			t.Name, protocol.DeletionProtection)
	}
	return nil
}

// retentionLoss returns sentences on what a new value deletes, with a leading blank. value is nil
// for a reset.
func (t topic) retentionLoss(r *web.Request, name string, value *string) string {
	change := admin.SettingsChange{Topic: t.Name, Values: map[string]*string{name: value}}
	p, err := r.Admin().PreviewRetention(r.Context(), change)
	if err != nil {
		return " How many records that affects is unknown, since the cluster does not answer."
	}
	sentences := []string{""}
	for _, loss := range p.Topics {
		sentences = append(sentences, loss.String())
	}
	return strings.Join(append(sentences, p.Unknown...), " ")
}
