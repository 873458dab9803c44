package groups

import (
	"context"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// These actions change a queue while its workers run.

// controls returns the buttons for the whole queue.
func (q queue) controls() (links []web.Link) {
	add := func(applies bool, right kmsg.ACLOperation, label, path string, tone web.Tone) {
		if applies && q.Rights.Allow(right) {
			links = append(links, web.Link{Text: label, URL: web.URL(path, "name", q.Name), Tone: tone})
		}
	}
	n, canPause := q.Records, q.Settings["share.paused"] != ""
	add(canPause && !q.Paused, kmsg.ACLOperationAlterConfigs, "Pause", "pause-queue", "")
	add(q.Paused, kmsg.ACLOperationAlterConfigs, "Resume", "resume-queue", web.Info)
	add(n != nil && n.Delayed > 0, kmsg.ACLOperationRead, "Retry now", "retry-jobs", "")
	add(n != nil && n.Ready+n.Delayed+n.Blocked > 0, kmsg.ACLOperationDelete, "Purge", "purge-queue", "")
	return links
}

// jobButtons returns those for a record.
func (q queue) jobButtons(r admin.QueuedRecord) web.Cell {
	var links []web.Link
	address := []string{"name", q.Name, "job", r.ID().String()}
	if r.State == admin.RecordDelayed && r.Deliveries > 0 && q.Rights.Allow(kmsg.ACLOperationRead) {
		links = append(links, web.Link{Text: "Retry now", URL: web.URL("retry-jobs", address...)})
	}
	waits := r.State == admin.RecordReady || r.State == admin.RecordDelayed || r.State == admin.RecordBlocked
	if waits && q.Rights.Allow(kmsg.ACLOperationDelete) {
		links = append(links, web.Link{Text: "Cancel job", URL: web.URL("cancel-job", address...)})
	}
	return web.Buttons(links...)
}

// pauseAction is pause or resume.
type pauseAction struct {
	command, verb, done, lead string
	set                       func(*admin.Client, context.Context, string, admin.PauseOptions) (bool, error)
}

var (
	pauseQueue = pauseAction{"queue pause", "Pause", "paused",
		"Workers finish the jobs that they have, and get no more. Producers, delays and TTLs go on.",
		(*admin.Client).PauseQueue}
	resumeQueue = pauseAction{"queue resume", "Resume", "resumed", "Workers get jobs again.",
		(*admin.Client).ResumeQueue}
)

func (a pauseAction) plan(r *web.Request) (*web.Change, error) {
	name, err := queueName(r)
	if err == nil {
		_, err = a.set(r.Admin(), r.Context(), name, admin.PauseOptions{DryRun: true})
	}
	if err != nil {
		return nil, err
	}
	return &web.Change{Question: a.verb + " queue " + name + "?", Lead: a.lead, Button: a.verb + " queue",
		Commands: []text.Command{r.Command(a.command, []string{name})}, Back: web.QueueURL(name),
		Do: func(r *web.Request) (web.Done, error) {
			_, err := a.set(r.Admin(), r.Context(), name, admin.PauseOptions{})
			return web.Done{Message: name + " is " + a.done + ".", URL: web.QueueURL(name)}, err
		}}, nil
}

// jobAction is purge, cancel or retry.
type jobAction struct {
	command, verb, done, lead string
	// ends is set if the action ends jobs.
	ends   bool
	change func(*admin.Client, context.Context, string, admin.JobOptions) (admin.JobChanges, error)
}

var (
	purgeQueue = jobAction{"queue purge", "Purge", "purged",
		"Jobs in flight, and jobs that arrive after this preview, are not purged.", true, (*admin.Client).PurgeQueue}
	cancelJob = jobAction{"queue cancel", "Cancel", "cancelled", "No worker gets the job.", true,
		(*admin.Client).CancelJob}
	retryJobs = jobAction{"queue retry", "Retry", "made ready",
		"The backoff ends now. Jobs that their producer has delayed keep waiting.", false, (*admin.Client).RetryJobs}
)

func (a jobAction) plan(r *web.Request) (*web.Change, error) {
	q, err := loadQueue(r)
	if err != nil {
		return nil, err
	}
	var job *admin.JobID
	args := []string{q.Name}
	if r.Value("job") != "" {
		id, err := admin.ParseJobID(r.Value("job"))
		if err != nil {
			return nil, web.Invalid("%v.", err)
		}
		job, args = &id, append(args, id.String())
	}
	preview, err := a.change(r.Admin(), r.Context(), q.Name, admin.JobOptions{Job: job, DryRun: true})
	if err != nil {
		return nil, err
	}
	if preview.Jobs == 0 {
		return nil, web.Errorf(http.StatusConflict, "%s has no job that can be %s.", q.Name, a.done)
	}
	jobs, lead := text.Plural(preview.Jobs, "job"), a.lead
	if job != nil {
		jobs = "job " + job.String()
	}
	if a.ends && q.DeadLetterTopic() != "" {
		lead += " Dead letters are written to " + q.DeadLetterTopic() + "."
	} else if a.ends && q.SettingsErr == nil {
		lead += " The queue has no dead-letter topic, so nothing can be redriven."
	}
	return &web.Change{Question: fmt.Sprintf("%s %s of queue %s?", a.verb, jobs, q.Name), Lead: lead,
		Button: a.verb + " " + text.Plural(preview.Jobs, "job"), Destroys: a.ends, Back: web.QueueURL(q.Name),
		Commands: []text.Command{r.Command(a.command, args)}, Basis: lead,
		Do: func(r *web.Request) (web.Done, error) {
			n, err := a.change(r.Admin(), r.Context(), q.Name, admin.JobOptions{Job: job, Preview: &preview})
			return web.Done{Message: text.Plural(n.Jobs, "job") + " " + a.done + ".", URL: web.QueueURL(q.Name)}, err
		}}, nil
}
