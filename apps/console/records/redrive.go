package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/mask"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/position"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/admin"
)

const (
	// previewPatience is how long a preview counts letters.
	previewPatience = 6 * time.Second
	// reasonsMax is the number of reasons after which further ones share a row.
	reasonsMax = 20
	// letterBatchBytesMax limits a batch of dead letters, of which the Go client parses all at once.
	letterBatchBytesMax = 12 << 20
)

func (s *section) redriveForm(r *web.Request) (*web.Page, error) {
	page := &web.Page{Title: "Redrive dead letters", Parents: []web.Link{{Text: "Topics", URL: web.URL("topics")}},
		Lead: "A redrive produces a group's dead letters to their original partitions again. The next page shows a preview."}
	form := &web.Form{Cancel: redriveOrigin(r), Fields: []web.Field{
		{Name: "reason", Label: "Only with this text in the reason", Example: "connection refused",
			Hint: "The handler's error counts too. Cancelled and purged jobs return only if this selects them."},
		{Name: "since", Label: "Only since", Example: "2h", Short: true, Hint: "A time in UTC, or how long ago."},
		{Name: "until", Label: "Only before", Example: "2026-11-20 12:00", Short: true},
		{Name: "others", Label: "Repeat for others", Kind: web.Checkbox,
			Hint: "Go on although other groups could get the records again."},
	}}
	if group := r.HTTP.URL.Query().Get("group"); group != "" {
		page.Title += " of " + group
	} else {
		form.Fields = slices.Insert(form.Fields, 0, s.groupField(r))
	}
	if topic := r.Value("topic"); topic != "" {
		page.Parents = append(page.Parents, web.Link{Text: topic, URL: web.RecordsURL(topic)})
	}
	page.Add(form)
	return page, nil
}

// groupField suggests the groups of the topic's newest letters, and those that read its origin.
func (s *section) groupField(r *web.Request) web.Field {
	var groups []string
	if v, err := s.open(r, false); err == nil {
		defer v.Close()
		rows, _, _ := v.newest(v.start(), v.end(), 10*pageRows) // they are only suggestions
		for _, row := range rows {
			groups = append(groups, row.group)
		}
	}
	if origin, ok := strings.CutSuffix(r.Value("topic"), ".dead-letters"); ok {
		if survey, err := r.Admin().Survey(r.Context(), admin.SurveyOptions{Topics: []string{origin}, Groups: true}); err == nil {
			for _, g := range survey.Groups {
				groups = append(groups, g.Name)
			}
		}
	}
	slices.Sort(groups)
	groups = slices.DeleteFunc(slices.Compact(groups), func(name string) bool { return name == "" })
	field := web.Field{Name: "group", Label: "Group", Required: true, Options: web.Options(groups...),
		Hint: "No group was found. A letter names its group in the header " + groupHeader + "."}
	if len(groups) > 0 {
		field.Value = groups[0]
		field.Hint = "The group whose dead letters to redrive. Found: " + text.List(groups) + "."
	}
	return field
}

// redriveOrigin returns the address of the page that has offered a redrive.
func redriveOrigin(r *web.Request) string {
	switch {
	case r.Value("topic") != "":
		return web.RecordsURL(r.Value("topic"))
	case r.Value("group") != "":
		return web.GroupURL(r.Value("group"))
	}
	return web.URL("topics")
}

// readRedrive returns the options of the form, and the flags for all but Until.
func readRedrive(r *web.Request) (options sdk.RedriveOptions, flags []string, err error) {
	if topic := r.Value("topic"); topic != "" {
		options.DeadLetters = []string{topic}
		flags = append(flags, "--dead-letters", topic)
	}
	options.RepeatForOthers = r.Value("others") != ""
	if options.RepeatForOthers {
		flags = append(flags, "--repeat-for-others")
	}
	options.Reason = r.Typed("reason")
	if options.Reason != "" && len(r.User.Masks) > 0 {
		return options, nil, web.Errorf(http.StatusForbidden, "You cannot filter by reason, because a reason can quote masked data.")
	}
	if options.Reason != "" {
		flags = append(flags, "--reason", options.Reason)
	}
	for i, moment := range []*time.Time{&options.Since, &options.Until} {
		name := [...]string{"since", "until"}[i]
		if r.Typed(name) == "" {
			continue
		}
		at, ok := position.ParseTime(r.Typed(name), time.UTC, time.Now())
		if !ok {
			return options, nil, web.Invalid("A time is %q: write %s.", text.Clip(r.Typed(name), 40), timeAdvice)
		}
		*moment = at
	}
	if !options.Since.IsZero() {
		flags = append(flags, "--since", web.Time(options.Since).Text)
	}
	return options, flags, nil
}

func (s *section) planRedrive(r *web.Request) (*web.Change, error) {
	group, back := r.Value("group"), redriveOrigin(r)
	options, flags, err := readRedrive(r)
	if err != nil {
		return nil, err
	}
	if group == "" {
		return nil, web.Invalid("Enter the group whose dead letters you want to redrive.")
	}
	asked := time.Now()
	counted, err := s.count(r, group, options)
	amount := text.Plural(counted.returned, "dead letter")
	switch {
	case counted.isPartial && r.User.IsRestricted: // the rest could be addressed to a reserved topic
		return nil, web.Errorf(http.StatusForbidden, "There are too many dead letters to preview. Only an administrator may redrive them unchecked.")
	case counted.isPartial:
		amount = "at least " + amount
	case errors.Is(err, sdk.ErrOtherGroups):
		return nil, web.Invalid("Stopped, because %v. Choose \"Repeat for others\" if that does no harm.", err)
	case err != nil:
		return nil, err
	case counted.returned == 0 && counted.failures() != "":
		return nil, web.Invalid("%s", counted.failures())
	case counted.returned == 0:
		return nil, web.Errorf(http.StatusNotFound, "The group has no such dead letters, or all have been returned.")
	}
	shown := shownLetters{letters: counted, group: group, asked: asked}
	if err := shown.loadTopics(r); err != nil {
		return nil, err
	}
	flags = append(flags, "--until", web.Time(shown.until(options.Until)).Text)
	command := "group redrive" // it takes a share group too
	if r.Value("of") == "queue" {
		command = "queue redrive"
	}
	return &web.Change{Question: "Return " + amount + " of " + group + "?", Preview: counted.blocks(r), Button: "Redrive dead letters", Back: back,
		Lead: "Dead letters that arrive after this preview are not redriven, and none are deleted. " +
			"Other groups may also receive the records again.",
		Commands: []text.Command{r.Command(command, []string{group}, flags...)},
		Do: func(r *web.Request) (web.Done, error) {
			limited, err := s.limitToShown(r, shown, options)
			if err != nil {
				return web.Done{}, err
			}
			counted, err := s.redrive(r.Context(), r.User, group, limited)
			message := "Returned " + text.Plural(counted.returned, "letter") + ". " + counted.failures()
			if err != nil && counted.returned > 0 {
				err = web.Errorf(http.StatusBadGateway,
					"%sThen the redrive stopped: %v. Run it again to continue without duplicates.", message, err)
			}
			return web.Done{Message: message, URL: back}, err
		}}, nil
}

// redrive runs a redrive with the user's rights.
func (s *section) redrive(ctx context.Context, user *web.User, group string, options sdk.RedriveOptions) (counted letters, err error) {
	select {
	case s.redrives <- struct{}{}:
		defer func() { <-s.redrives }()
	case <-ctx.Done():
		return counted, web.Errorf(http.StatusTooManyRequests, "Other redrives are running. Try again later.")
	}
	seeds, _ := user.Kafka.OptValue(kgo.SeedBrokers).([]string)
	client, err := sdk.Connect(ctx, strings.Join(seeds, ","), slices.Concat(user.Kafka.Opts(), []kgo.Opt{kgo.FetchMaxBytes(1 << 20),
		kgo.BrokerMaxReadBytes(letterBatchBytesMax), kgo.MaxDecompressBatchBytes(letterBatchBytesMax)})...)
	if err != nil {
		return counted, err
	}
	defer client.Close()
	counted.topics = map[string][16]byte{}
	options.Report = func(letter sdk.Letter) {
		letter.Reason = fullReason(letter.Reason, letter.HandlerError)
		if len(user.Masks) > 0 {
			letter.Reason = mask.Placeholder
			if letter.Err != nil { // a broker's refusal can quote the value
				letter.Err = errors.New(mask.Placeholder)
			}
		}
		counted.add(letter)
	}
	options.Skipped = func(letter sdk.Letter) {
		if letter.Superseded {
			counted.superseded++
		}
	}
	_, err = client.Redrive(ctx, group, options)
	if errors.Is(err, sdk.ErrFenced) {
		err = web.Errorf(http.StatusConflict, "Another redrive of the group has begun, and returns the other letters.")
	}
	return counted, err
}

// letters counts the letters of a redrive.
type letters struct {
	returned, failed, superseded int
	// failure is why the first of the failed ones cannot be returned.
	failure error
	reasons []*reasonCount
	// topics has those to which letters return, and newest is the latest time of a letter.
	topics map[string][16]byte
	newest time.Time
	// isPartial is set if the count has run out of time.
	isPartial bool
}

type reasonCount struct {
	topic, reason string
	count         int
}

func (l *letters) add(letter sdk.Letter) {
	if letter.Err != nil {
		l.failed++
		l.failure = cmp.Or(l.failure, fmt.Errorf("offset %d of partition %d: %w", letter.LetterOffset, letter.LetterPartition, letter.Err))
		return
	}
	l.returned++
	l.topics[letter.Topic] = [16]byte{}
	if letter.Time.After(l.newest) {
		l.newest = letter.Time
	}
	topic, reason := letter.Topic, strings.Clone(text.Clip(letter.Reason, previewBytes))
	at := slices.IndexFunc(l.reasons, func(r *reasonCount) bool { return r.topic == topic && r.reason == reason })
	if at < 0 && len(l.reasons) >= reasonsMax {
		topic, reason = "", "(other reasons)"
	}
	if at < 0 && len(l.reasons) <= reasonsMax {
		l.reasons = append(l.reasons, &reasonCount{topic: topic, reason: reason})
	}
	if at < 0 {
		at = len(l.reasons) - 1
	}
	l.reasons[at].count++
}

// failures returns sentences about the letters that stay, or nothing.
func (l *letters) failures() (sentences string) {
	if l.failed > 0 {
		sentences = fmt.Sprintf("%s cannot be returned, the first at %v. ", text.Plural(l.failed, "letter"), l.failure)
	}
	if l.superseded > 0 {
		sentences += fmt.Sprintf("The redrive skips %s whose keys have newer values. ", text.Plural(l.superseded, "letter"))
	}
	return sentences
}

func (l *letters) blocks(r *web.Request) []web.Block {
	slices.SortStableFunc(l.reasons, func(a, b *reasonCount) int { return b.count - a.count })
	blocks := []web.Block{web.NewTable(r, "reasons", l.reasons,
		web.Column[*reasonCount]{Name: "Reason", Cell: func(c *reasonCount) web.Cell { return web.Text(c.reason) }},
		web.Column[*reasonCount]{Name: "To topic", Cell: func(c *reasonCount) web.Cell {
			return web.Name(c.topic, "")
		}},
		web.Column[*reasonCount]{Name: "Letters", Numeric: true, Cell: func(c *reasonCount) web.Cell {
			return web.Count(c.count)
		}})}
	if l.failures() != "" {
		blocks = append(blocks, web.Notice{Tone: web.Warning, Text: l.failures()})
	}
	return blocks
}
