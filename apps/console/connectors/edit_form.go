package connectors

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/console/web"
)

const (
	classKey = "connector.class"
	// configField is the text area with the configuration.
	configField = "config"
)

// changing returns a handler for a user who may change connectors.
func changing[T any](handle func(*web.Request) (T, error)) func(*web.Request) (T, error) {
	return func(r *web.Request) (none T, _ error) {
		if _, err := authorize(r, true); err != nil {
			return none, err
		}
		return handle(r)
	}
}

func formatSettings(settings map[string]string) string {
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	_ = encoder.Encode(settings) // strings cannot fail
	return out.String()
}

func configForm(content, hint, cancel string) *web.Form {
	return &web.Form{Submit: "Validate", Cancel: cancel, Fields: []web.Field{{Name: configField, Label: "Configuration", Kind: web.Area,
		Rows: 16, Required: true, Value: content, Hint: "JSON, YAML or properties. " + hint}}}
}

func createForm(r *web.Request) (*web.Page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), workerTimeout)
	defer cancel()
	plugins, err := r.User.Connect.Plugins(ctx, true)
	if err != nil {
		return nil, explain(r, err)
	}
	choice := web.Field{Name: "class", Label: "Connector class", Kind: web.Choice, Value: r.Value("class")}
	for _, p := range plugins {
		choice.Options = append(choice.Options, web.Option{Value: p.Class})
	}
	form := configForm("", "Paste a configuration with its name, or start from a template.", web.URL("connectors"))
	page := &web.Page{Title: "Create a connector", Parents: []web.Link{{Text: "Connectors", URL: web.URL("connectors")}},
		Blocks: []web.Block{&web.Form{IsQuery: true, Submit: "Use template", Fields: []web.Field{choice}}, form}}
	if i := slices.IndexFunc(plugins, func(p client.Plugin) bool { return p.Class == choice.Value }); i >= 0 {
		definitions, err := r.User.Connect.Definitions(ctx, choice.Value)
		if err != nil {
			return nil, explain(r, err)
		}
		form.Fields[0].Value = formatSettings(templateOf(plugins[i], definitions))
		page.Add(definitionTable(r, definitions))
	}
	return page, nil
}

// templateOf returns the settings that a connector of a class needs.
func templateOf(p client.Plugin, definitions []client.Definition) map[string]string {
	settings := map[string]string{"name": ""}
	for _, d := range definitions {
		if d.IsRequired {
			settings[d.Name] = ""
		}
	}
	if p.Type == "sink" {
		settings["topics"] = ""
	}
	settings[classKey] = p.Class
	return settings
}

func definitionTable(r *web.Request, definitions []client.Definition) *web.Table {
	type column = web.Column[client.Definition]
	rank := func(d client.Definition) int { return slices.Index([]string{"LOW", "MEDIUM", "HIGH"}, d.Importance) }
	sorted := slices.SortedStableFunc(slices.Values(definitions), func(a, b client.Definition) int { return rank(b) - rank(a) })
	table := web.NewTable(r, "definitions", sorted,
		column{Name: "Setting", Cell: func(d client.Definition) web.Cell {
			return web.Name(d.Name, "").WithNote(d.Documentation)
		}},
		column{Name: "Default", Cell: func(d client.Definition) web.Cell {
			switch {
			case d.IsRequired:
				return web.Badge("required", web.Info)
			case d.Default == nil:
				return web.None()
			}
			return web.Text(*d.Default)
		}})
	table.IsBesideForm = true
	return table.Titled("Settings of this class")
}

func editForm(r *web.Request) (*web.Page, error) {
	current, err := loadStored(r)
	if err != nil {
		return nil, err
	}
	form := configForm(formatSettings(current.shown), "Leave [hidden] as it is to keep a secret.", connectorURL(current.name))
	form.Fields = append(form.Fields, web.Hidden(versionField, current.version()))
	return &web.Page{Title: "Edit " + current.name, Blocks: []web.Block{form, definitionTable(r, current.definitions)},
		Parents: []web.Link{{Text: "Connectors", URL: web.URL("connectors")}, {Text: current.name, URL: connectorURL(current.name)}}}, nil
}
