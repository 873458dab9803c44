package rest

import (
	"cmp"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

func isConnector(p worker.Plugin) bool { return p.Type == "source" || p.Type == "sink" }

func (s *Server) plugins(r *request) (response, error) {
	connectorsOnly := r.URL.Query().Get("connectorsOnly") == "" || r.flag("connectorsOnly")
	all := []client.Plugin{}
	for _, p := range s.worker.Plugins() {
		if connectorsOnly && !isConnector(p) {
			continue
		}
		all = append(all, client.Plugin{Class: p.Class, Type: p.Type, Version: s.options.Version, Aliases: p.Aliases})
		for _, alias := range p.Aliases {
			if strings.Contains(alias, ".") {
				all = append(all, client.Plugin{Class: alias, Type: p.Type, Version: s.options.Version, AliasOf: p.Class})
			}
		}
	}
	return ok(all)
}

func (s *Server) definitions(r *request) (response, error) {
	plugin, err := s.worker.Plugin(r.name)
	if err != nil {
		return response{}, refusal(http.StatusNotFound, "Unknown plugin %.250s.", r.name)
	}
	if version := r.URL.Query().Get("version"); version != "" && version != "latest" && version != s.options.Version {
		return response{}, refusal(http.StatusBadRequest, "Plugin %s not found that matches the version range %.60s, available versions: [%s]",
			plugin.Class, version, s.options.Version)
	}
	return ok(newDefinitions(plugin.Settings))
}

// groupOf returns the heading under which forms show a setting.
func groupOf(name string) string {
	switch first, _, _ := strings.Cut(name, "."); {
	case slices.Contains([]string{"name", "connector.class", "topics", "topics.regex"}, name), first == "tasks", first == "config",
		strings.HasPrefix(name, first+".converter"), strings.HasPrefix(name, first+".override."):
		return "Common"
	case first == "transforms":
		return "Transforms"
	case first == "predicates":
		return "Predicates"
	case first == "errors":
		return "Error Handling"
	case strings.HasPrefix(name, "topic.creation."):
		return "Topic Creation"
	case first == "exactly", first == "transaction":
		return "Exactly Once Support"
	}
	return "Connector"
}

func typeOf(s connect.Setting) string {
	if s.Kind == connect.Integer && s.Max != 0 && s.Max <= math.MaxInt32 {
		return "INT"
	}
	return [...]string{connect.Text: "STRING", connect.Password: "PASSWORD", connect.Boolean: "BOOLEAN", connect.Integer: "LONG",
		connect.List: "LIST"}[s.Kind]
}

func newDefinitions(settings []connect.Setting) []client.Definition {
	all, sizes := []client.Definition{}, map[string]int{}
	for _, s := range settings {
		group := groupOf(s.Name)
		sizes[group]++
		d := client.Definition{Name: s.Name, Type: typeOf(s), IsRequired: s.IsRequired && s.Default == "", Importance: "MEDIUM",
			Documentation: s.Doc, Group: &group, Order: sizes[group], Width: "MEDIUM", DisplayName: s.Name, Dependents: []string{}}
		if s.Default != "" {
			d.Default = &s.Default
		}
		switch {
		case s.IsRequired:
			d.Importance = "HIGH"
		case s.Refusal != "":
			d.Importance = "LOW"
			d.Documentation = "Not supported: " + s.Refusal
		case s.IsIgnored:
			d.Importance = "LOW"
			d.Documentation = cmp.Or(s.Doc, "It is accepted without an effect.")
		}
		all = append(all, d)
	}
	return all
}

// connectorClass returns the class that settings name. Unlike Java's, its refusal shows no others.
func (s *Server) connectorClass(settings map[string]string) (worker.Plugin, error) {
	class := strings.TrimSpace(settings["connector.class"])
	if plugin, err := s.worker.Plugin(class); err == nil && class != "" && isConnector(plugin) {
		return plugin, nil
	}
	if class == "" {
		return worker.Plugin{}, refusal(http.StatusBadRequest, "Connector config {name=%.250s} contains no connector type: set connector.class",
			settings["name"])
	}
	var known []string
	for _, p := range s.worker.Plugins() {
		if isConnector(p) {
			known = append(known, p.Class)
		}
	}
	return worker.Plugin{}, refusal(http.StatusBadRequest, "Failed to find any class that implements Connector and which name matches "+
		"%.250s, available connectors are: %s (the setting is connector.class). For another class, %s", class, strings.Join(known, ", "),
		connect.AdviceJavaWorker)
}

func (s *Server) validate(r *request) (response, error) {
	raw, err := r.decodeSettings()
	if err != nil {
		return response{}, err
	}
	settings, problems := raw.texts()
	class := settings["connector.class"]
	plugin, err := s.connectorClass(settings)
	if inPath, _ := s.worker.Plugin(r.name); class != "" && class != r.name && (err != nil || inPath.Class != plugin.Class) {
		err = refusal(http.StatusBadRequest, "Included connector type %.250s does not match request type %.250s", class, r.name)
	}
	if err != nil {
		return response{}, err
	}
	review := s.worker.Review(r.ctx, settings)
	validation := newValidation(class, plugin.Settings, s.worker.Hide(settings), allProblems(problems, review.Problems))
	validation.Warnings = listProblems(review.Warnings)
	validation.Behavior = review.Behavior
	return ok(validation)
}

// newValidation lists the settings that have a definition or a fault. Only the former have their
// values, since any other can be a secret under a wrong name.
func newValidation(class string, defined []connect.Setting, shown map[string]string, problems worker.Problems) client.Validation {
	settings := slices.DeleteFunc(slices.Clone(defined), func(s connect.Setting) bool { return strings.HasSuffix(s.Name, "*") })
	definedCount, faults := len(settings), map[string][]string{}
	for _, p := range problems {
		hasEntry := slices.ContainsFunc(settings[:definedCount], func(s connect.Setting) bool { return s.Name == p.Setting })
		if !hasEntry && faults[p.Setting] == nil {
			settings = append(settings, connect.Setting{Name: p.Setting})
		}
		faults[p.Setting] = append(faults[p.Setting], javaMessage(p))
	}
	v := client.Validation{Name: class, ErrorCount: len(problems)}
	for i, d := range newDefinitions(settings) {
		value := client.Value{Name: d.Name, Value: d.Default, Recommended: append([]string{}, settings[i].Choices...),
			Errors: append([]string{}, faults[d.Name]...), IsVisible: !settings[i].IsIgnored && settings[i].Refusal == ""}
		delete(faults, d.Name)
		for _, name := range append(slices.Clone(settings[i].Aliases), d.Name) {
			if given, isSet := shown[name]; isSet && i < definedCount {
				value.Value = &given
			}
		}
		v.Settings = append(v.Settings, client.Setting{Definition: &d, Value: value})
		if d.Order == 1 {
			v.Groups = append(v.Groups, *d.Group)
		}
	}
	return v
}
