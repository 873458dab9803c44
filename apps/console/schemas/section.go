// Package schemas has the console's pages for the subjects of the schema registry.
package schemas

import (
	"embed"
	"errors"

	"github.com/troupe-broker/troupe/apps/console/web"
)

//go:embed *.html *.css
var files embed.FS

const icon = "M9 4H8a2 2 0 0 0-2 2v4l-2 2 2 2v4a2 2 0 0 0 2 2h1M15 4h1a2 2 0 0 1 2 2v4l2 2-2 2v4a2 2 0 0 1-2 2h-1"

// Section returns the pages and the actions.
func Section() web.Section {
	return web.Section{Title: "Schemas", Path: "schemas", Icon: icon, Files: files,
		Pages:   map[string]web.PageFunc{"schemas": page(listPage), "subject": page(subjectPage), "schema-diff": page(diffPage)},
		Streams: map[string]web.StreamFunc{"schema-file": web.Download(opened(schemaFile))},
		Actions: map[string]web.Action{
			"register-schema":   {Form: page(registerForm), Plan: opened(planRegister)},
			"set-compatibility": {Form: page(compatibilityForm), Plan: opened(planCompatibility)},
			"delete-schema":     {Form: page(deleteForm), Plan: opened(planDelete)},
		}}
}

// opened returns a handler that gets the user's client of the registry.
func opened[T any](handle func(registry) (T, error)) func(*web.Request) (T, error) {
	return func(r *web.Request) (result T, err error) {
		client, err := r.User.Registry()
		if err != nil {
			return result, err
		}
		return handle(registry{r, client})
	}
}

// page returns a page that explains how to get a registry, if there is none.
func page(build func(registry) (*web.Page, error)) web.PageFunc {
	return func(r *web.Request) (*web.Page, error) {
		p, err := opened(build)(r)
		if errors.Is(err, web.ErrNoRegistry) {
			return &web.Page{Title: "Schemas", Blocks: []web.Block{web.Notice{Title: "There is no schema registry",
				Text: "A registry keeps the Avro, Protobuf and JSON schemas of topics, and lets the console decode their records. " +
					"Start the node with --registry, or give a standalone console the URL of any registry with --registry.",
				Commands: []string{"troupe server --registry localhost:8081"}}}}, nil
		}
		return p, err
	}
}

func listLink() web.Link { return web.Link{Text: "Schemas", URL: web.URL("schemas")} }

// parents lead to a page about a subject, which may be empty.
func parents(subject string) []web.Link {
	if subject == "" {
		return []web.Link{listLink()}
	}
	return []web.Link{listLink(), {Text: subject, URL: web.SubjectURL(subject)}}
}
