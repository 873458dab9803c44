package schemas

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// guarantee returns what a level promises.
func guarantee(level format.Level) string {
	versions := "the latest version"
	if level.IsTransitive() {
		versions = "every earlier version"
	}
	switch strings.TrimSuffix(string(level), "_TRANSITIVE") {
	case "BACKWARD":
		return "Consumers with a new schema can read records of " + versions + "."
	case "FORWARD":
		return "Consumers with " + versions + " can read records of a new schema."
	case "FULL":
		return "A new schema and " + versions + " can read each other's records."
	case "NONE":
		return "Any schema is accepted, also one that breaks consumers."
	}
	return ""
}

// inherit is the choice that removes the settings of a subject.
const inherit = "inherit"

func compatibilityForm(r registry) (*web.Page, error) {
	v, err := r.version(r.Value("name"), 0)
	if err != nil {
		return nil, err
	}
	config, err := r.setting("/config", v.Subject)
	field := web.Field{Name: "level", Label: "Level", Kind: web.Choice, Value: string(config.Level),
		Hint: "It is " + string(config.Level) + " now, " + config.origin + "."}
	for _, level := range format.Levels {
		field.Options = append(field.Options, web.Option{Value: string(level), Label: string(level) + ": " + guarantee(level)})
	}
	if config.origin == fromSubject {
		field.Options = append(field.Options, web.Option{Value: inherit, Label: "Inherit from the context or the registry"})
	}
	return &web.Page{Title: "Set the compatibility", Parents: parents(v.Subject),
		Blocks: []web.Block{&web.Form{Cancel: web.SubjectURL(v.Subject), Fields: []web.Field{field}}}}, err
}

func planCompatibility(r registry) (*web.Change, error) {
	v, err := r.version(r.Value("name"), 0)
	if err != nil {
		return nil, err
	}
	config, _ := r.setting("/config", v.Subject) // a user who may not read them sees none
	mode, _ := r.setting("/mode", v.Subject)
	basis := fmt.Sprint(config, mode)
	scope, done := "/"+url.PathEscape(v.Subject), web.Done{Message: "The compatibility is set.", URL: web.SubjectURL(v.Subject)}
	if r.Value("level") == inherit {
		return &web.Change{Question: "Remove the settings of " + v.Subject + "?", Button: "Remove settings", Back: done.URL,
			Basis:    basis,
			Lead:     "The subject loses its own level, mode and other settings. Those of its context or of the registry apply then.",
			Commands: []text.Command{r.command("config", v.Subject, 0, "--reset")},
			Do: opened(func(r registry) (web.Done, error) {
				for _, route := range []string{"/mode", "/config"} {
					if err := r.send(http.MethodDelete, route+scope, nil, nil); err != nil && !isNotFound(err) {
						return done, err
					}
				}
				return done, nil
			})}, nil
	}
	level, err := format.ParseLevel(r.Value("level"))
	if err != nil {
		return nil, web.Invalid("%v.", err)
	}
	return &web.Change{Question: "Set the compatibility of " + v.Subject + " to " + string(level) + "?", Button: "Set compatibility",
		Lead: guarantee(level) + " The versions that exist are not checked again.", Back: done.URL, Basis: basis,
		Commands: []text.Command{r.command("config", v.Subject, 0, "--compatibility", string(level))},
		Do: opened(func(r registry) (web.Done, error) {
			return done, r.send(http.MethodPut, "/config"+scope, map[string]format.Level{"compatibility": level}, nil)
		})}, nil
}

// deletion returns what the address names for deletion: a version, or with the number 0 a subject.
func (r registry) deletion() (v version, name string, err error) {
	v, err = r.addressed("version")
	if r.Typed("version") == "" {
		v.Number = 0
		return v, "subject " + v.Subject, err
	}
	return v, v.name() + " of " + v.Subject, err
}

const (
	softEffect      = "Stored records stay readable, since consumers still get the schema by its ID. Compatibility checks ignore it."
	permanentEffect = "Stored records with such a schema cannot be decoded any more, unless another version has the same ID."
)

func deleteForm(r registry) (*web.Page, error) {
	v, name, err := r.deletion()
	return &web.Page{Title: "Delete " + name, Parents: parents(v.Subject), Lead: softEffect, Blocks: []web.Block{&web.Form{
		Cancel: web.SubjectURL(v.Subject),
		Fields: []web.Field{{Name: "permanent", Label: "Delete it permanently, for consumers too", Kind: web.Checkbox,
			Hint: permanentEffect}}}}}, err
}

func planDelete(r registry) (*web.Change, error) {
	v, name, err := r.deletion()
	if err != nil {
		return nil, err
	}
	referrers, _, _ := r.referrers(v) // the registry checks too, and for all versions
	if len(referrers) > 0 && (v.Number > 0 || referrers[0].Subject != v.Subject) {
		return nil, web.Errorf(http.StatusConflict, "It cannot be deleted while %s of %s refers to it.",
			referrers[0].name(), referrers[0].Subject)
	}
	numbers, err := r.numbers(v.Subject)
	path, done := subjectPath(v.Subject), web.Done{Message: "Deleted " + name + ".", URL: listLink().URL}
	if v.Number > 0 {
		path = versionPath(v.Subject, v.Number)
	}
	if v.Number > 0 && len(numbers) > 1 {
		done.URL = web.SubjectURL(v.Subject)
	}
	change := &web.Change{Question: "Delete " + name + "?", Lead: softEffect, Button: "Delete", Destroys: true,
		Back:     web.SubjectURL(v.Subject),
		Commands: []text.Command{r.command("delete", v.Subject, v.Number)}}
	isPermanent := r.Value("permanent") != ""
	if isPermanent {
		change.Question = "Delete " + name + " permanently?"
		change.Lead = permanentEffect
		change.Button = "Delete permanently"
		change.Commands[0] = r.command("delete", v.Subject, v.Number, "--permanent", "--yes")
	}
	change.Basis = fmt.Sprint(v.ID)
	if v.Number == 0 && err == nil {
		err = r.describeVersions(change, v.Subject, numbers, isPermanent)
	}
	change.Do = opened(func(r registry) (web.Done, error) { return done, r.remove(path, numbers, isPermanent) })
	return change, err
}

// describeVersions adds the versions of a subject to the question about its deletion. A permanent
// one also removes those that were deleted softly before.
func (r registry) describeVersions(c *web.Change, subject string, numbers []int, isPermanent bool) (err error) {
	var all []int
	if isPermanent {
		err = r.get(subjectPath(subject)+"/versions", &all, sr.ShowDeleted)
	}
	has := "It has " + text.Plural(len(numbers), "version")
	if len(all) > len(numbers) {
		has += ", and " + text.Count(len(all)-len(numbers)) + " more that are soft-deleted"
	}
	c.Lead = has + ". " + c.Lead
	c.Basis += fmt.Sprint(numbers, len(all))
	return err
}

// remove deletes a subject or a version. Only the versions with the numbers are deleted for good.
func (r registry) remove(path string, numbers []int, isPermanent bool) error {
	var response json.RawMessage
	if err := r.send(http.MethodDelete, path, nil, &response); err != nil || !isPermanent {
		return err
	}
	var deleted []int
	if json.Unmarshal(response, &deleted) == nil && len(deleted) > 0 && slices.Max(deleted) > slices.Max(append(numbers, 0)) {
		return web.Errorf(http.StatusConflict, "A version was registered at this moment, so the deletion is only soft.")
	}
	if err := r.send(http.MethodDelete, path, nil, nil, sr.RawParams(url.Values{"permanent": {"true"}})); err != nil {
		return web.Errorf(http.StatusBadGateway, "The deletion is only soft, so consumers still get the schema: %v", err)
	}
	return nil
}
