package rest

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Draft returns the encoder for a schema that is not registered yet. A registration decides which
// schemas its subject accepts later, so it must wait until there are records that fit. These get
// their ID from Reframe.
func Draft(schema format.Schema, message string) (*Encoder, error) {
	return (&Schema{Schema: schema}).Encoder(message)
}

// Reframe returns a draft's key or value with the ID of the registered schema. Null stays null.
func (e *Encoder) Reframe(draft *Encoder, data []byte) []byte {
	if data == nil {
		return nil
	}
	return slices.Concat(e.prefix, data[len(draft.prefix):])
}

// ForeseeConflict returns an error if the registry reports that a subject would refuse a schema.
// Any other failure is left to the registration. A schema that the subject has is no conflict.
func (c *Client) ForeseeConflict(ctx context.Context, subject string, proposal any) error {
	var verdict sr.CheckCompatibilityResult
	path := "/compatibility/subjects/" + url.PathEscape(subject) + "/versions"
	err := c.API.Do(sr.WithParams(ctx, sr.Verbose), http.MethodPost, path, proposal, &verdict)
	if err != nil || verdict.Is {
		return nil
	}
	if c.API.Do(ctx, http.MethodPost, "/subjects/"+url.PathEscape(subject), proposal, &struct{}{}) == nil {
		return nil
	}
	return fmt.Errorf("it is incompatible with an earlier schema of the subject %s: %.1000s",
		subject, strings.Join(verdict.Messages, "; "))
}
