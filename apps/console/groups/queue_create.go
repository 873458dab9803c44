package groups

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func queueForm(*web.Request) (*web.Page, error) {
	const standard = "the cluster's default"
	form := &web.Form{Cancel: web.URL("queues"), Fields: []web.Field{
		{Name: "name", Label: "Name", Required: true, Hint: "The topic and the share group both get this name."},
		{Name: "partitions", Label: "Partitions", Short: true, Example: standard,
			Hint: "Any number of workers can share one."},
		{Name: "replicas", Label: "Replicas", Short: true, Example: standard,
			Hint: "With 3, the queue survives a node failure."},
		{Name: "settings", Label: "Group settings", Kind: web.Area, Example: "share.key.order.enable=true",
			Hint: "One name=value a line."},
	}}
	return &web.Page{Title: "Create a queue", Parents: []web.Link{{Text: "Queues", URL: web.URL("queues")}},
		Blocks: []web.Block{form}}, nil
}

func readQueueForm(r *web.Request) (admin.CreateQueueOptions, error) {
	partitions, partitionsErr := r.Number("partitions", 0, 1, math.MaxInt32)
	replicas, replicasErr := r.Number("replicas", 0, 1, math.MaxInt16)
	o := admin.CreateQueueOptions{Partitions: int32(partitions), Replicas: int16(replicas),
		Settings: map[string]string{}}
	for line := range strings.Lines(r.Lines("settings")) {
		switch name, value, hasValue := strings.Cut(strings.TrimSpace(line), "="); {
		case strings.HasPrefix(name, "#"):
		case hasValue:
			o.Settings[strings.TrimSpace(name)] = strings.TrimSpace(value)
		case name != "":
			return o, web.Invalid("%q is not a valid setting: use name=value.", text.Clip(name, 60))
		}
	}
	return o, cmp.Or(partitionsErr, replicasErr)
}

func queueCreateCommand(r *web.Request, name string, o admin.CreateQueueOptions) text.Command {
	command := r.Command("queue create", []string{name})
	if o.Partitions > 0 {
		command = command.With("--partitions", fmt.Sprint(o.Partitions))
	}
	if o.Replicas > 0 {
		command = command.With("--replicas", fmt.Sprint(o.Replicas))
	}
	for _, setting := range slices.Sorted(maps.Keys(o.Settings)) {
		command = command.With("--config", setting+"="+o.Settings[setting])
	}
	return command
}

// sentence capitalizes a line that begins with a word of ours, and ends it.
func sentence(line string) string { return strings.ToUpper(line[:1]) + line[1:] + "." }

func planQueue(r *web.Request) (*web.Change, error) {
	name := r.Typed("name")
	o, err := readQueueForm(r)
	if err != nil {
		return nil, err
	}
	dry := o
	dry.DryRun = true
	plan, err := r.Admin().CreateQueue(r.Context(), name, dry)
	if err != nil {
		return nil, err
	}
	if len(plan.Changes) == 0 {
		return nil, web.Errorf(http.StatusConflict, "There is a queue %s already.", name)
	}
	var preview []web.Block
	for _, line := range slices.Concat(plan.Differences, plan.Warnings) {
		preview = append(preview, web.Notice{Tone: web.Warning, Text: sentence(line)})
	}
	var steps web.Facts
	for i, line := range plan.Changes {
		steps.Add(fmt.Sprint("Step ", i+1), web.Text(sentence(line)))
	}
	return &web.Change{Question: "Create queue " + name + "?", Button: "Create queue", Back: web.URL("queues"),
		Lead:    "Each job is kept until it is done or becomes a dead letter.",
		Preview: append(preview, steps), Commands: []text.Command{queueCreateCommand(r, name, o)},
		Basis: fmt.Sprint(plan.Changes),
		Do: func(r *web.Request) (web.Done, error) {
			_, err := r.Admin().CreateQueue(r.Context(), name, o)
			return web.Done{Message: name + " is created.", URL: web.QueueURL(name)}, err
		}}, nil
}
