package topics

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/apps/console/provenance"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func deletedURL() string { return web.URL("deleted-topics") }

func deletedPage(r *web.Request) (*web.Page, error) {
	all, err := r.Admin().DeletedTopics(r.Context(), admin.DeletedOptions{Sizes: true})
	if err != nil && !errors.Is(err, admin.ErrNotReported) {
		return nil, err
	}
	slices.Reverse(all)
	type row = admin.DeletedTopic
	table := web.NewTable(r, "deleted", all, []web.Column[row]{
		{Name: "Name", Cell: func(t row) web.Cell { return web.Name(t.Name, "") }},
		{Name: "Records", Label: "Records (at most)", Numeric: true, Cell: func(t row) web.Cell {
			return known(t.Records, web.Count)
		}},
		{Name: "Size", Numeric: true, Minor: true, Cell: func(t row) web.Cell { return known(t.Bytes, web.Bytes) }},
		{Name: "Deleted", Minor: true, Cell: func(t row) web.Cell { return web.Time(t.DeletedAt) }},
		{Name: "By", Minor: true, Cell: func(t row) web.Cell { return web.Text(t.DeletedBy) }},
		{Name: "Purged in", Numeric: true, Minor: true, Cell: func(t row) web.Cell {
			return web.Duration(max(time.Until(t.PurgeAt), 0))
		}},
		{Cell: func(t row) web.Cell {
			return web.Buttons(web.Link{Text: "Undelete", URL: web.URL("undelete-topic", "topic", t.Name, "id", t.ID)},
				web.Link{Text: "Purge", URL: web.URL("purge-topic", "topic", t.Name, "id", t.ID), Tone: web.Bad})
		}},
	}...)
	table.Empty = "There are no deleted topics that can be brought back, or none that you may see."
	return &web.Page{Title: "Deleted topics", Parents: []web.Link{{Text: "Topics", URL: web.URL("topics")}},
		Lead:   "They keep their records for deleted.topic.retention.ms, unless a disk runs short.",
		Blocks: []web.Block{table}}, nil
}

func undeleteForm(r *web.Request) (*web.Page, error) {
	form := &web.Form{Cancel: deletedURL(), Fields: []web.Field{
		{Name: "as", Label: "New name", Example: r.Value("topic"), Hint: "Leave it empty, unless the name is taken."},
		{Name: "retention.ms", Label: "Retention", Short: true, Example: "as before", Hint: "Such as 7d or forever."},
	}}
	return &web.Page{Title: "Undelete " + r.Value("topic"), Blocks: []web.Block{form},
		Parents: []web.Link{{Text: "Deleted topics", URL: deletedURL()}}}, nil
}

func planUndelete(r *web.Request) (*web.Change, error) {
	name, options := r.Value("topic"), admin.UndeleteOptions{ID: r.Value("id"), As: r.Typed("as"), DryRun: true}
	command := r.Command("topic undelete", []string{name})
	if options.As != "" {
		command = command.With("--as", options.As)
	}
	if typed := r.Typed("retention.ms"); typed != "" {
		millis, err := fromUnits("retention.ms", typed)
		if err != nil {
			return nil, err
		}
		options.Settings = map[string]string{"retention.ms": millis}
		command = command.With("--config", "retention.ms="+millis)
	}
	if err := provenance.CheckReserved(r, cmp.Or(options.As, name)); err != nil {
		return nil, err
	}
	u, err := r.Admin().UndeleteTopic(r.Context(), name, options)
	if err != nil {
		return nil, deletedError(err)
	}
	preview := []web.Block{deletedFacts(u.Topic)}
	for _, warning := range append(u.Warnings, u.ExpiredText()) {
		if warning != "" {
			preview = append(preview, web.Notice{Tone: web.Warning, Text: "Note that " + warning + "."})
		}
	}
	options.ID = u.Topic.ID
	options.DryRun = false
	return &web.Change{Question: "Undelete topic " + name + "?", Button: "Undelete topic", Back: deletedURL(),
		Lead:    "It returns as " + u.Name + " with its records, its settings and the progress of its consumers.",
		Preview: preview, Commands: []text.Command{command.With("--id", options.ID)},
		Do: func(r *web.Request) (web.Done, error) {
			if _, err := r.Admin().UndeleteTopic(r.Context(), name, options); err != nil {
				return web.Done{}, deletedError(err)
			}
			return web.Done{Message: u.Name + " is back.", URL: web.TopicURL(u.Name)}, nil
		}}, nil
}

func planPurge(r *web.Request) (*web.Change, error) {
	t, err := r.Admin().FindDeletedTopic(r.Context(), r.Value("topic"), r.Value("id"))
	if err != nil {
		return nil, deletedError(err)
	}
	return &web.Change{Question: "Purge deleted topic " + t.Name + "?", Button: "Purge topic", Destroys: true,
		Lead: "All its records are permanently deleted. An existing topic of the same name stays.",
		Back: deletedURL(), Preview: []web.Block{deletedFacts(t)},
		Commands: []text.Command{r.Command("topic delete", []string{t.Name}).With("--purge", "--id", t.ID)},
		Do: func(r *web.Request) (web.Done, error) {
			err := r.Admin().PurgeDeletedTopic(r.Context(), t)
			return web.Done{Message: t.Name + " is purged.", URL: deletedURL()}, err
		}}, nil
}

func deletedFacts(t admin.DeletedTopic) web.Facts {
	return web.Facts{Items: []web.Fact{{Label: "Partitions", Value: web.Count(t.Partitions)},
		{Label: "Records (at most)", Value: known(t.Records, web.Count)},
		{Label: "Size", Value: known(t.Bytes, web.Bytes)},
		{Label: "Deleted", Value: web.Time(t.DeletedAt)}}}
}

func deletedError(err error) error {
	switch {
	case errors.Is(err, admin.ErrNoDeletedTopic), errors.Is(err, admin.ErrNotReported):
		return web.Errorf(http.StatusNotFound, "There is no such deleted topic. It may have been purged or undeleted.")
	case errors.Is(err, admin.ErrSeveralDeletedTopics):
		return web.Invalid("Several deleted topics had this name. Choose from their list.")
	case errors.Is(err, admin.ErrGroupHasMembers):
		return web.Errorf(http.StatusConflict, "Not undeleted, because %v.", err)
	case errors.Is(err, kerr.TopicAlreadyExists):
		return web.Errorf(http.StatusConflict, "Another topic has this name. Choose a new name, or delete that topic.")
	}
	return err
}
