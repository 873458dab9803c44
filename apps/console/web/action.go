package web

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// Names in forms and addresses.
const (
	// confirmKey has the token of the change that the user agrees to.
	confirmKey = "confirm"
	// doneKey has the token of the change whose result a page shows.
	doneKey = "done"
)

// changeTimeout is how long a change may take. It continues if the browser leaves.
const changeTimeout = time.Minute

// Action changes something in three steps: a form, a question, and the change itself.
type Action struct {
	// Form returns a page with a [Form]. nil: the address has all that Plan needs.
	Form PageFunc
	// Plan checks the input and changes nothing. After an error the form is shown again.
	Plan func(*Request) (*Change, error)
}

// Change is a change that waits for its confirmation. It stays on the server, so the user confirms
// what the question has shown, once, and no password returns to the browser.
type Change struct {
	// Question is the title, such as "Delete topic orders?". Lead names the consequences.
	Question, Lead string
	Preview        []Block
	// Commands do the same in a terminal.
	Commands []text.Command
	// Button is a verb with its object, such as "Delete topic".
	Button string
	// Destroys is set if the change cannot be undone.
	Destroys bool
	// Back is the address for cancelling.
	Back string
	// Basis has the facts on which the question rests, such as the versions that it deletes. If it is
	// set, the confirmation plans again, and is refused unless the basis is the same.
	Basis string
	// Do makes the change with the clients of its own request.
	Do func(*Request) (Done, error)
}

// Done is the result of a change: a sentence, and the page that shows it.
type Done struct{ Message, URL string }

// isQuestion reports whether the request is one for an action.
func (r *Request) isQuestion() bool {
	return r.site != nil && r.site.routes[strings.TrimPrefix(r.HTTP.URL.Path, "/")].action != nil
}

func (s *Site) serveAction(w http.ResponseWriter, r *Request, a *Action) error {
	isPost := r.HTTP.Method == http.MethodPost
	if token := r.HTTP.PostForm.Get(confirmKey); isPost && token != "" {
		return s.confirm(w, r, token)
	}
	if !isPost && a.Form != nil {
		return s.servePage(w, r, a.Form)
	}
	defer r.limit(pageTimeout)()
	change, err := a.Plan(r)
	if err == nil {
		audit(change)
		a.guard(r, change)
		s.write(w, r, questionPage(change, s.changes.add(r, change), r.place().Cluster))
		return nil
	}
	if a.Form == nil || r.Context().Err() != nil {
		return err
	}
	page, formErr := a.Form(r)
	if formErr != nil {
		return formErr
	}
	status, notice := describe(err)
	page.Status = status
	for i, b := range page.Blocks {
		if form, ok := b.(*Form); ok && !form.IsQuery {
			page.Blocks[i] = form.refill(r)
		}
	}
	page.Blocks = append([]Block{notice}, page.Blocks...)
	s.write(w, r, page)
	return nil
}

// Stale returns the error for a confirmation whose question no longer holds. reason is a sentence.
func Stale(reason string) error {
	return Errorf(http.StatusConflict, "Something has changed since the preview, so nothing was done. %s", reason)
}

// audit makes a change report its result.
func audit(c *Change) {
	do, described := c.Do, &Change{Question: c.Question, Commands: c.Commands}
	c.Do = func(r *Request) (Done, error) {
		done, err := do(r)
		if r.User.Audit != nil {
			r.User.Audit(r.HTTP, described, err)
		}
		return done, err
	}
}

// guard makes a change check its basis first.
func (a *Action) guard(asked *Request, c *Change) {
	if c.Basis == "" {
		return
	}
	basis, do, input := c.Basis, c.Do, asked.HTTP.Clone(context.Background())
	c.Do = func(r *Request) (Done, error) {
		again := *r
		again.HTTP = input.WithContext(r.Context())
		now, err := a.Plan(&again)
		if e, ok := errors.AsType[*statusError](err); ok && e.status < http.StatusInternalServerError && !IsForbidden(err) {
			return Done{}, Stale(err.Error())
		}
		if err != nil {
			return Done{}, err
		}
		if now.Basis != basis {
			return Done{}, Stale("A node may also have stopped responding. Go back to get a new preview.")
		}
		return do(r)
	}
}

// question is the block that asks for a confirmation.
type question struct {
	*Change
	Token   string
	Cluster string
	Command Code
}

func (question) templateName() string { return "question" }

func questionPage(c *Change, token, cluster string) *Page {
	page := &Page{Title: c.Question, Lead: c.Lead}
	page.Add(c.Preview...)
	page.Add(question{c, token, cluster, Commands("Equivalent command", c.Commands...)})
	return page
}

// confirm makes a change. A second confirmation, as from a double click, gets the first one's
// result.
func (s *Site) confirm(w http.ResponseWriter, r *Request, token string) error {
	pending := s.changes.find(r, token)
	if pending == nil || pending.path != r.HTTP.URL.Path { // the role was checked for this path
		return Errorf(http.StatusGone, "This confirmation has expired, so it was not applied. Go back and start again.")
	}
	r.HTTP = r.HTTP.WithContext(context.WithoutCancel(r.Context()))
	defer r.limit(changeTimeout)()
	done, err := pending.do(r)
	if err != nil {
		return err
	}
	next, err := url.Parse(cmp.Or(done.URL, "./"))
	if err != nil {
		return err
	}
	query := next.Query()
	query.Set(doneKey, token)
	extendDeadline(w)
	Redirect(w, address(strings.TrimPrefix(next.Path, "./"), query))
	return nil
}
