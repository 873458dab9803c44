package schemas

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// referrersMax bounds the schemas whose subjects a page looks up.
const referrersMax = 100

func (s setting) isReadOnly() bool { return strings.HasPrefix(s.Mode, "READONLY") }

func subjectPage(r registry) (*web.Page, error) {
	v, err := r.addressed("version")
	if err != nil {
		return nil, err
	}
	numbers, err := r.numbers(v.Subject)
	if err != nil {
		return nil, err
	}
	page := &web.Page{Title: v.Subject, Parents: parents(""), Badges: []web.Cell{web.Badge(typeName(v.Type), web.Neutral)}}
	if len(numbers) > 0 && v.Number != numbers[0] {
		page.Badges = append(page.Badges, web.Badge(v.name()+" is not the latest", web.Warning))
	}
	config, configErr := r.setting("/config", v.Subject)
	mode, modeErr := r.setting("/mode", v.Subject)
	if !mode.isReadOnly() {
		page.Actions = []web.Link{{Text: "Set compatibility", URL: web.URL("set-compatibility", "name", v.Subject)},
			{Text: "Delete subject", URL: web.URL("delete-schema", "name", v.Subject), Tone: web.Bad},
			{Text: "New version", URL: versionURL("register-schema", v.Subject, v.Number), Tone: web.Info}}
	}
	var topics topicSet
	if topic := topicOf(v.Subject); topic != "" {
		topics = r.topics(kmsg.MetadataRequestTopic{Topic: &topic})
	}
	page.Add(web.Facts{Items: []web.Fact{
		{Label: "Schema ID", Value: web.ID(v.ID)},
		{Label: "Topic", Value: topics.cellFor(v.Subject)},
		{Label: "Compatibility", Value: settingCell(string(config.Level), config, configErr)},
		{Label: "Mode", Value: settingCell(mode.Mode, mode, modeErr)}}})
	source := newListing("Version "+strconv.Itoa(v.Number), v)
	source.Links = []web.Link{{Text: "Download", URL: versionURL("schema-file", v.Subject, v.Number)}}
	side := []web.Block{versionsTable(r, v, numbers, !mode.isReadOnly())}
	if len(v.References) > 0 {
		side = append(side, referencesTable(r, v))
	}
	if referrers, count, err := r.referrers(v); err != nil && !isNotFound(err) {
		side = append(side, web.Problem("The schemas that refer to it are unknown", err))
	} else if count > 0 {
		side = append(side, referrersTable(r, referrers, count))
	}
	page.Add(web.Row{source.block(), web.Custom{Template: "schema-side", Data: side}})
	return page, nil
}

func settingCell(value string, s setting, err error) web.Cell {
	if err != nil {
		return web.Muted("unknown")
	}
	return web.Text(value).WithNote(s.origin)
}

func diffURL(subject string, from, to int) string {
	return web.URL("schema-diff", "name", subject, "from", strconv.Itoa(from), "to", strconv.Itoa(to))
}

func versionsTable(r registry, shown version, numbers []int, mayDelete bool) *web.Table {
	type column = web.Column[int]
	return web.NewTable(r.Request, "versions", numbers,
		column{Name: "Version", Cell: func(n int) web.Cell {
			parts := []web.Cell{web.Name("version "+strconv.Itoa(n), versionURL("subject", shown.Subject, n))}
			if n == shown.Number {
				parts = append(parts, web.Badge("shown", web.Info))
			}
			return web.Cells(parts...).SortedAs(int64(n))
		}},
		column{Cell: func(n int) web.Cell {
			var links []web.Link
			if i, _ := slices.BinarySearchFunc(numbers, n, func(a, b int) int { return cmp.Compare(b, a) }); i+1 < len(numbers) {
				links = append(links, web.Link{Text: "Changes", URL: diffURL(shown.Subject, numbers[i+1], n)})
			}
			if mayDelete {
				links = append(links, web.Link{Text: "Delete", URL: versionURL("delete-schema", shown.Subject, n), Tone: web.Bad})
			}
			return web.Buttons(links...)
		}}).Titled("Versions")
}

func versionCell(subject string, number int) web.Cell {
	return web.Name(subject, versionURL("subject", subject, number)).WithNote("version " + strconv.Itoa(number))
}

func referencesTable(r registry, v version) *web.Table {
	type column = web.Column[sr.SchemaReference]
	return web.NewTable(r.Request, "references", v.References,
		column{Name: "Subject", Cell: func(to sr.SchemaReference) web.Cell {
			return versionCell(qualified(v.Subject, to.Subject), to.Version)
		}},
		column{Name: "As", Searched: true, Cell: func(to sr.SchemaReference) web.Cell { return web.Name(to.Name, "") }},
	).Titled("Refers to")
}

// referrers returns versions that refer to one, and the number of all their schemas.
func (r registry) referrers(v version) ([]version, int, error) {
	var ids []int
	if err := r.get(versionPath(v.Subject, v.Number)+"/referencedby", &ids); err != nil {
		return nil, 0, err
	}
	found := make([][]version, min(len(ids), referrersMax))
	group, errs := panics.Group{Limit: parallelRequests}, make([]error, len(found))
	for i := range found {
		group.Go(func() {
			err := r.get(fmt.Sprintf("/schemas/ids/%d/versions", ids[i]), &found[i], sr.Subject(rest.ContextOf(v.Subject)))
			if !isNotFound(err) && !web.IsForbidden(err) {
				errs[i] = err
			}
		})
	}
	group.Wait()
	return slices.Concat(found...), len(ids), cmp.Or(errs...)
}

func referrersTable(r registry, referrers []version, count int) *web.Table {
	table := web.NewTable(r.Request, "referrers", referrers,
		web.Column[version]{Name: "Subject", Cell: func(v version) web.Cell {
			return versionCell(v.Subject, v.Number)
		}})
	table.Empty = "Schemas that you cannot see refer to it."
	if count > referrersMax {
		table.Lead = "These are the subjects of the first " + text.Count(referrersMax) + " of " + text.Plural(count, "schema") + "."
	}
	return table.Titled("Used by")
}

// schemaFile returns a schema as the registry has it.
func schemaFile(r registry) (web.File, error) {
	v, err := r.addressed("version")
	extension := map[format.Type]string{format.Avro: ".avsc", format.Protobuf: ".proto"}[v.Type]
	name := fmt.Sprint("schema-", v.ID, cmp.Or(extension, ".json"))
	return web.File{Name: name, ContentType: "text/plain; charset=utf-8", Content: []byte(v.Text)}, err
}
