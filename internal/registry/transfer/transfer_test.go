package transfer

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// firsts has the first version of each subject.
type firsts map[string]version

func (f firsts) content(defaults config) *content {
	c := newContent()
	c.contexts[""] = defaults
	for subject, v := range f {
		v.Type = format.Avro
		c.subjects[subject] = config{}
		c.versions[Place{subject, 1}] = &v
	}
	return c
}

func TestPlans(t *testing.T) {
	const fixed = `{"type":"fixed","name":"F","size":1}`
	one, deleted := version{ID: 1, Text: fixed}, version{ID: 1, Text: fixed, isDeleted: true}
	referrer := version{ID: 2, Text: `["F"]`, References: []sr.SchemaReference{{Name: "F", Subject: "b", Version: 1}}}
	for _, c := range []struct {
		source, target firsts
		defaults       config
		want           string
	}{
		{firsts{"a": one}, firsts{"a": {ID: 1, Text: `{"name": "F", "size": 1, "type": "fixed"}`}}, nil, "[] []"},
		{firsts{"a": one}, firsts{"a": {ID: 2, Text: fixed}}, nil, "[a:1 has the ID 1 at the source, and 2 here.]"},
		{firsts{"a": one}, firsts{"a": deleted}, nil, "[a:1 is soft-deleted only here"},
		{firsts{"a": {ID: 1, Text: "{"}}, nil, nil, "import a map[], [a:1 cannot be imported"},
		{firsts{"a": referrer, "b": deleted}, nil, nil, "import b map[], import a map[], [] [b:1 is soft-deleted at"},
		{firsts{"a": one, "b": one}, firsts{"a": one}, config{"normalize": true},
			"configure b map[normalize:false], import b map[], configure b map[normalize:true], [] []"},
	} {
		report, got := plan(c.source.content(c.defaults), c.target.content(c.defaults)), ""
		for _, change := range report.Changes {
			got += fmt.Sprintf("%s %s %v, ", change.Action, change.Subject, change.Config)
		}
		got += fmt.Sprint(report.Conflicts, report.Notes)
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("the plan is %s, want %s", got, c.want)
		}
	}
}

// simpleRegistry has no contexts and no paging, and throttles its first request.
type simpleRegistry struct{ opens time.Time }

func (s simpleRegistry) RoundTrip(q *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	body := map[string]string{"/subjects": `["a"]`, "/subjects/a/versions": "[3]",
		"/subjects/a/versions/3": `{"id":100001,"version":3,"schema":"\"int\""}`}[q.URL.Path]
	switch {
	case time.Now().Before(s.opens):
		w.Header().Set("Retry-After", "30")
		w.WriteHeader(http.StatusTooManyRequests)
	case body == "":
		http.NotFound(w, q)
	default:
		_, _ = io.WriteString(w, body)
	}
	return w.Result(), nil
}

func TestASimpleRegistryIsReadAfterItsPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opens := time.Now().Add(30 * time.Second)
		client, _ := rest.OpenDirect("http://127.0.0.1:1", simpleRegistry{opens})
		c, err := registry{client}.read(t.Context(), func(string) bool { return false })
		if err != nil || c.versions[Place{"a", 3}].ID != 100001 || !time.Now().Equal(opens) {
			t.Errorf("%v after the pause, the content is %v: %v", time.Since(opens), c, err)
		}
	})
}
