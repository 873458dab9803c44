package topics

import (
	"cmp"
	"context"
	"errors"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// setting is the value of a topic's setting.
type setting struct {
	name, value, meaning string
	source               kmsg.ConfigSource
	readOnly             bool
	// inherited is the value without the topic's own; empty if it is unknown.
	inherited string
	// retention has those of the topic's retentionSettings, if this is one of them.
	retention []setting
}

func (s setting) isOwn() bool { return s.source == kmsg.ConfigSourceDynamicTopicConfig }

// origin returns where the value comes from. The nearest origin sorts first.
func (s setting) origin() (name string, rank int64) {
	switch s.source {
	case kmsg.ConfigSourceDynamicTopicConfig:
		return "This topic", 0
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return "The node", 1
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return "The cluster", 2
	case kmsg.ConfigSourceStaticBrokerConfig:
		return "The node's file or flags", 3
	}
	return "Default", 4
}

// markup matches the tags in Kafka's documentation of a setting.
var markup = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`</?(a|b|br|code|em|i|li|ol|p|strong|ul)( [^>]*)?/?>`)
})

// loadSettings returns a topic's settings: the changed ones first, then the common ones.
func loadSettings(ctx context.Context, from kmsg.Requestor, topic string) (all []setting, err error) {
	q := kmsg.DescribeConfigsRequest{IncludeSynonyms: true, IncludeDocumentation: true,
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}}}
	r, err := q.RequestWith(ctx, from)
	if err != nil {
		return nil, err
	}
	if len(r.Resources) != 1 {
		return nil, errors.New("the response lacks the topic")
	}
	for _, c := range r.Resources[0].Configs {
		s := setting{name: c.Name, value: orEmpty(c.Value), source: c.Source, readOnly: c.ReadOnly,
			meaning: markup().ReplaceAllString(orEmpty(c.Documentation), "")}
		// A synonym of the broker may have another unit, as log.retention.hours has.
		if o := c.ConfigSynonyms; s.isOwn() && len(o) > 1 && unitOf(o[1].Name) == unitOf(c.Name) {
			s.inherited = orEmpty(o[1].Value)
		}
		all = append(all, s)
	}
	common := []string{"max.message.bytes", "durability", "min.insync.replicas", "retention.bytes", "retention.ms", "cleanup.policy"}
	slices.SortFunc(all, func(a, b setting) int {
		_, rankA := a.origin()
		_, rankB := b.origin()
		return cmp.Or(cmp.Compare(rankA, rankB), slices.Index(common, b.name)-slices.Index(common, a.name), cmp.Compare(a.name, b.name))
	})
	return all, fault.OfResponse(r.Resources[0].ErrorCode, r.Resources[0].ErrorMessage)
}

func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func settingsPage(r *web.Request) (*web.Page, error) {
	t, err := loadTopic(r, r.Value("topic"), admin.SurveyOptions{})
	if err != nil {
		return nil, err
	}
	page := t.page()
	page.Refresh = 0
	settings, err := loadSettings(r.Context(), t.survey, t.Name)
	if err != nil {
		page.Add(web.Problem("The settings cannot be shown", err))
		return page, nil
	}
	page.Add(web.NewTable(r, "settings", settings, []web.Column[setting]{
		{Name: "Setting", Cell: func(s setting) web.Cell {
			sentence, _, _ := strings.Cut(s.meaning, ". ")
			return web.Name(s.name, "").WithNote(sentence)
		}},
		{Name: "Value", Searched: true, Cell: func(s setting) web.Cell { return valueCell(s.name, s.value) }},
		{Name: "Source", Minor: true, Cell: func(s setting) web.Cell {
			name, rank := s.origin()
			if s.isOwn() {
				return web.Badge(name, web.Info)
			}
			return web.Muted(name).SortedAs(rank)
		}},
		{Numeric: true, Cell: t.settingButtons},
	}...))
	return page, nil
}

func (t topic) settingButtons(s setting) web.Cell {
	if s.readOnly || !t.Rights.Allow(kmsg.ACLOperationAlterConfigs) {
		return web.Buttons()
	}
	change := web.Link{Text: "Change", URL: t.url("set-topic-setting", "setting", s.name)}
	if s.isOwn() {
		return web.Buttons(web.Link{Text: "Reset", URL: t.url("reset-topic-setting", "setting", s.name)}, change)
	}
	return web.Buttons(change)
}

// valueCell returns a value in units, with the exact one below it.
func valueCell(name, value string) web.Cell {
	switch short := inUnits(name, value); {
	case value == "":
		return web.Muted("empty")
	case short != value:
		return web.Text(short).WithNote(value)
	}
	return web.Text(value)
}

// unitOf returns the last word of a setting's name, such as "ms" or "bytes".
func unitOf(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

// inUnits returns the value of a duration or a size in short, and any other as it is.
func inUnits(name, value string) string {
	n, err := strconv.ParseInt(value, 10, 64)
	switch unit := unitOf(name); {
	case err != nil || unit != "ms" && unit != "bytes":
		return value
	case n == -1 && strings.HasPrefix(name, "retention."), unit == "ms" && n > math.MaxInt64/int64(time.Millisecond):
		return "no limit"
	case n < 0:
		return value
	case unit == "ms":
		return text.Duration(time.Duration(n) * time.Millisecond)
	}
	return text.Bytes(n)
}

// fromUnits returns the value for the broker of one that may have a unit, such as "7d" or "1 GiB".
func fromUnits(name, typed string) (string, error) {
	parse, example := when.ParseMillis, "7d, 12h or 30min. Write months in days, such as 180d"
	switch unitOf(name) {
	case "ms":
	case "bytes":
		parse, example = text.ParseBytes, "1 GiB or 500 MB"
	default:
		return typed, nil
	}
	if n, err := strconv.ParseInt(strings.ReplaceAll(typed, ",", ""), 10, 64); err == nil &&
		(!strings.Contains(typed, ",") || typed == text.Count(n)) {
		return strconv.FormatInt(n, 10), nil
	}
	if n, ok := parse(typed); ok {
		return strconv.FormatInt(n, 10), nil
	}
	if strings.HasPrefix(name, "retention.") && slices.Contains([]string{"no limit", "unlimited", "forever"}, strings.ToLower(typed)) {
		return "-1", nil
	}
	return "", web.Invalid("%s is %q: write a whole number, or one with a unit, such as %s.", name, text.Clip(typed, 40), example)
}
