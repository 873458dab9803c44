package schemas

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

var types = []format.Type{format.Avro, format.JSON, format.Protobuf}

// registerForm is for a new subject, or begins with the version that the address names.
func registerForm(r registry) (*web.Page, error) {
	page := &web.Page{Title: "Register a schema", Parents: parents(r.Value("name"))}
	form := &web.Form{Cancel: page.Parents[len(page.Parents)-1].URL, Submit: "Check"}
	var v version
	if r.Value("name") == "" {
		form.Fields = []web.Field{{Name: "subject", Label: "Subject", Required: true, Short: true, Example: "orders-value",
			Value: r.Value("subject"), Hint: "A topic's subjects are TOPIC-value and TOPIC-key."}}
	} else {
		var err error
		v, err = r.addressed("version")
		if err != nil {
			return nil, err
		}
		page.Title = "New version of " + v.Subject
		if laidOut := readable(v); len(laidOut) < format.TextBytesMax/2 {
			v.Text = laidOut
		}
	}
	choice := web.Field{Name: "type", Label: "Type", Kind: web.Choice, Value: string(v.Type), Short: true}
	for _, t := range types {
		choice.Options = append(choice.Options, web.Option{Value: string(t), Label: typeName(t)})
	}
	form.Fields = append(form.Fields, choice,
		web.Field{Name: "schema", Label: "Schema", Kind: web.Area, Value: v.Text, Required: true,
			Example: `{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}`},
		web.Field{Name: "references", Label: "References", Kind: web.Area, Value: strings.Join(v.referenceLines(), "\n"),
			Example: "shop.Address=address-value:2", Hint: "NAME=SUBJECT:VERSION, one in each line. Without a version it is the latest."})
	page.Add(form)
	return page, nil
}

func (v version) referenceLines() (lines []string) {
	for _, to := range v.References {
		lines = append(lines, to.Name+"="+argument(to.Subject, to.Version))
	}
	return lines
}

// proposal returns the version in the form.
func (r registry) proposal() (version, error) {
	v := version{Subject: cmp.Or(r.Value("name"), r.Typed("subject")), Type: format.Type(r.Value("type")),
		Text: strings.TrimPrefix(r.Lines("schema"), "\ufeff")}
	if err := checkSubject(v.Subject); err != nil {
		return v, err
	}
	if !slices.Contains(types, v.Type) || strings.TrimSpace(v.Text) == "" {
		return v, web.Invalid("The schema or its type is missing.")
	}
	for line := range strings.Lines(r.Lines("references")) {
		name, subject, _ := strings.Cut(line, "=")
		name, subject = strings.TrimSpace(name), strings.TrimSuffix(strings.TrimSpace(subject), ":latest")
		if name+subject == "" {
			continue
		}
		if name == "" || subject == "" || len(v.References) >= format.ImportsMax {
			return v, web.Invalid("%.100q is not a valid reference. Enter up to 1,000 lines of NAME=SUBJECT:VERSION.", strings.TrimSpace(line))
		}
		colon := strings.LastIndexByte(subject, ':')
		number, err := strconv.Atoi(subject[colon+1:])
		if colon < len(rest.ContextOf(subject)) || err != nil || number < 1 {
			colon, number = len(subject), 0
		}
		to, err := r.version(qualified(v.Subject, subject[:colon]), number)
		if err != nil {
			return v, web.Invalid("The reference %.100s cannot be used: %v", name, err)
		}
		v.References = append(v.References,
			sr.SchemaReference{Name: name, Subject: strings.TrimPrefix(to.Subject, rest.ContextOf(v.Subject)), Version: to.Number})
	}
	return v, nil
}

// body returns a proposal as a request has it.
func (v version) body() version {
	v.Subject = ""
	return v
}

func planRegister(r registry) (*web.Change, error) {
	v, err := r.proposal()
	if err != nil {
		return nil, err
	}
	var known version
	if r.send(http.MethodPost, subjectPath(v.Subject), v.body(), &known) == nil {
		return nil, web.Errorf(http.StatusConflict, "The subject has this schema already, as %s.", known.name())
	}
	change := &web.Change{Question: "Register a new version of " + v.Subject + "?", Button: "Register schema", Back: web.SubjectURL(v.Subject),
		Lead: "Producers that use the latest version will write with this one."}
	latest, err := r.version(v.Subject, 0)
	change.Basis = fmt.Sprint(latest.Number, latest.ID, v.References)
	if isNotFound(err) {
		change.Question = "Create subject " + v.Subject + "?"
		change.Lead = "This is its first version."
		change.Back = listLink().URL
		change.Preview = []web.Block{newListing("Schema", v).block()}
		err = r.checkFirst(v)
	} else if err == nil {
		change.Preview, err = r.previewVersion(latest, v)
	}
	flags := []string{"--type", strings.ToLower(string(v.Type))}
	for _, line := range v.referenceLines() {
		flags = append(flags, "--reference", line)
	}
	change.Commands = []text.Command{r.command("register", v.Subject, 0, flags...)}
	change.Commands[0].Input = v.Text
	change.Do = opened(func(r registry) (web.Done, error) {
		var stored version
		err := r.send(http.MethodPost, subjectPath(v.Subject)+"/versions", v.body(), &stored)
		return web.Done{Message: "The schema is registered, with the ID " + strconv.Itoa(int(stored.ID)) + ".",
			URL: web.SubjectURL(v.Subject)}, err
	})
	return change, err
}

// checkFirst refuses an invalid proposal for a new subject, unless the registry would take it, as
// with validateNewSchemas=false.
func (r registry) checkFirst(v version) error {
	var verdict struct {
		Compatible bool `json:"is_compatible"`
	}
	_, err := r.parse(v)
	if err == nil || r.send(http.MethodPost, "/compatibility"+subjectPath(v.Subject)+"/versions", v.body(), &verdict) == nil && verdict.Compatible {
		return nil
	}
	return web.Invalid("This is not a valid %s schema: %v.", typeName(v.Type), err)
}

// previewVersion returns the registry's verdict on a proposal, and its differences. It fails if the
// proposal is incompatible, so that the form returns with its text.
func (r registry) previewVersion(latest, v version) ([]web.Block, error) {
	var verdict struct {
		Compatible bool `json:"is_compatible"`
		Messages   []string
	}
	err := r.send(http.MethodPost, "/compatibility"+subjectPath(v.Subject)+"/versions", v.body(), &verdict, sr.Verbose)
	// An older registry checks only against one version.
	if e, _ := errors.AsType[refusal](err); e.status == http.StatusNotFound || e.status == http.StatusMethodNotAllowed {
		err = r.send(http.MethodPost, "/compatibility"+versionPath(v.Subject, 0), v.body(), &verdict, sr.Verbose)
	}
	if err != nil {
		return nil, err
	}
	config, _ := r.setting("/config", v.Subject) // it only adds to the words
	level := cmp.Or(string(config.Level), "of the subject")
	if !verdict.Compatible {
		return nil, web.Errorf(http.StatusConflict, "The schema is not compatible at the level %s. %s.",
			level, strings.Join(verdict.Messages, ". "))
	}
	blocks := []web.Block{compatibleNotice("Compatible at the level "+level, guarantee(config.Level), verdict.Messages)}
	if config.Level == "NONE" {
		blocks[0] = web.Notice{Tone: web.Warning, Title: "Not checked: the level is NONE", Text: guarantee(config.Level)}
	}
	if before, after, err := r.parseBoth(latest, v); err == nil {
		blocks = append(blocks, fieldsTable(r, before, after))
	}
	return append(blocks, newDiff("Changes from "+latest.name(), latest, v).block()), nil
}
