package topics

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/provenance"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// retentionSettings decide together which records stay.
var retentionSettings = []string{"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms"}

// loadSetting loads the topic and the setting of the address.
func loadSetting(r *web.Request) (topic, setting, error) {
	t, err := loadForChange(r, kmsg.ACLOperationAlterConfigs, admin.SurveyOptions{})
	if err != nil {
		return t, setting{}, err
	}
	all, err := loadSettings(r.Context(), t.survey, t.Name)
	if i := slices.IndexFunc(all, func(s setting) bool { return s.name == r.Value("setting") }); i >= 0 {
		s := all[i]
		if slices.Contains(retentionSettings, s.name) {
			s.retention = slices.DeleteFunc(all, func(o setting) bool { return o.name == s.name || !slices.Contains(retentionSettings, o.name) })
		}
		return t, s, nil
	}
	return t, setting{}, cmp.Or(err, web.Errorf(http.StatusNotFound, "Topics have no setting %s.", r.Value("setting")))
}

func settingForm(r *web.Request) (*web.Page, error) {
	t, s, err := loadSetting(r)
	if err != nil {
		return nil, err
	}
	field := web.Field{Name: "value", Label: "Value", Value: s.value}
	switch unitOf(s.name) {
	case "ms":
		field.Hint = "Now " + inUnits(s.name, s.value) + ". Milliseconds, or a duration such as 7d or 12h."
	case "bytes":
		field.Hint = "Now " + inUnits(s.name, s.value) + ". Bytes, or a size such as 1 GiB."
	}
	return t.formPage("Change "+s.name, s.meaning, &web.Form{Fields: []web.Field{field}, Cancel: t.url("topic-settings")}), nil
}

func planSetting(r *web.Request) (*web.Change, error) {
	t, s, err := loadSetting(r)
	if err != nil {
		return nil, err
	}
	value, err := fromUnits(s.name, r.Typed("value"))
	if err != nil {
		return nil, err
	}
	return t.settingChange(r, s, &value, &web.Change{Question: "Change " + s.name + " of " + t.Name + "?", Button: "Change setting",
		Commands: []text.Command{r.Command("config set topic", []string{t.Name, s.name + "=" + value})}})
}

func planSettingReset(r *web.Request) (*web.Change, error) {
	t, s, err := loadSetting(r)
	if err != nil {
		return nil, err
	}
	return t.settingChange(r, s, nil, &web.Change{Question: "Reset " + s.name + " of " + t.Name + "?", Button: "Reset setting",
		Commands: []text.Command{r.Command("config unset topic", []string{t.Name, s.name})}})
}

// settingChange completes a change. value is nil for a reset.
func (t topic) settingChange(r *web.Request, s setting, value *string, c *web.Change) (*web.Change, error) {
	if err := cmp.Or(provenance.CheckReserved(r, t.Name), r.User.CheckTopicSetting(s.name)); err != nil {
		return nil, err
	}
	after := s.inherited
	if value != nil {
		after = *value
	}
	c.Lead, c.Destroys = consequence(s, after)
	if err := web.ProtectOwnTopic(t.Name); err != nil && (c.Destroys || changesWhatIsKept(s.name) || refusesWrites(s, after)) {
		return nil, err
	}
	if err := t.alterSetting(r.Context(), s.name, value, true); err != nil {
		return nil, err
	}
	if c.Destroys {
		c.Lead += t.retentionLoss(r, s.name, value) + t.loadPurpose(r).warning + t.openTransactions(r)
	}
	c.Preview, c.Basis = previewSetting(s, after, value == nil)
	c.Back = t.url("topic-settings")
	c.Do = t.onSameTopic(func(r *web.Request, t topic) (web.Done, error) {
		if err := t.alterSetting(r.Context(), s.name, value, false); err != nil {
			return web.Done{}, err
		}
		awaitNodes(r, t.survey, func(ctx context.Context, node kmsg.Requestor) bool {
			all, err := loadSettings(ctx, node, t.Name)
			return err != nil || slices.ContainsFunc(all, func(now setting) bool {
				return now.name == s.name && now.isOwn() == (value != nil) && (value == nil || now.value == after || now.value != s.value)
			})
		})
		return web.Done{Message: s.name + " is changed.", URL: t.url("topic-settings")}, nil
	})
	return c, nil
}

// previewSetting returns the values that a question shows, and the same as its basis.
func previewSetting(s setting, after string, isReset bool) (preview []web.Block, basis string) {
	shown := valueCell(s.name, after)
	if isReset && after == "" {
		shown = web.Muted("the cluster's value")
	}
	preview = []web.Block{web.Facts{Items: []web.Fact{{Label: "Now", Value: valueCell(s.name, s.value)}, {Label: "Then", Value: shown}}}}
	basis = s.value + " to " + after
	others := web.Facts{Title: "Related retention settings"}
	for _, o := range s.retention {
		others.Add(o.name, valueCell(o.name, o.value))
		basis += " " + o.name + "=" + o.value
	}
	if len(others.Items) > 0 {
		preview = append(preview, others)
	}
	return preview, basis
}

// changesWhatIsKept reports whether a setting, besides retention, decides which records stay or who
// else may remove them.
func changesWhatIsKept(name string) bool {
	return name == "cleanup.policy" || name == "delete.retention.ms" || strings.HasPrefix(name, "nats.")
}

// refusesWrites reports whether a new value can make a topic refuse records that it takes now.
func refusesWrites(s setting, after string) bool {
	old, _ := strconv.ParseInt(s.value, 10, 64)
	limit, err := strconv.ParseInt(after, 10, 64)
	isLimit := s.name == "max.message.bytes" || strings.HasPrefix(s.name, "message.timestamp.")
	return isLimit && err == nil && limit < old || strings.HasSuffix(s.name, ".validation") && strings.EqualFold(after, "true")
}

// consequence returns what a new value does to the records that exist. after is empty if it is
// unknown.
func consequence(s setting, after string) (lead string, destroys bool) {
	old, _ := strconv.ParseInt(s.value, 10, 64)
	limit, _ := strconv.ParseInt(after, 10, 64)
	isLower := limit >= 0 && (old < 0 || limit < old)
	adds := func(policy string) bool {
		return !strings.Contains(s.value, policy) && (after == "" || strings.Contains(after, policy))
	}
	isOnlyCompacted := slices.ContainsFunc(s.retention, func(o setting) bool { return o.name == "cleanup.policy" && o.value == "compact" })
	switch {
	case strings.HasPrefix(s.name, "retention.") && isOnlyCompacted:
		return "This has no effect while cleanup.policy lacks delete.", false
	case strings.HasPrefix(s.name, "retention.") && after == "":
		return "Records beyond the cluster's limit will be deleted, read or not.", true
	case s.name == "retention.ms" && isLower:
		return "Records older than " + inUnits(s.name, after) + " will be deleted, read or not.", true
	case s.name == "retention.bytes" && isLower:
		return "The oldest records of a partition with more than " + inUnits(s.name, after) + " will be deleted, read or not.", true
	case s.name == "cleanup.policy" && adds("delete"):
		return "Records beyond the topic's retention will be deleted, also the last of a key.", true
	case s.name == "cleanup.policy" && adds("compact"):
		return "Only the last record of each key will be kept. Existing records without a key will be deleted, and new ones refused.", true
	case s.name == "delete.retention.ms" && after != "" && isLower:
		return "A consumer that is more than " + inUnits(s.name, after) + " behind can miss tombstones, and then keeps deleted keys.", true
	case s.name == "unclean.leader.election.enable" && strings.EqualFold(after, "true"):
		return "If all in-sync replicas are down, an out-of-sync replica becomes the leader. It may lack acknowledged records.", true
	case s.name == "remote.storage.enable" && strings.EqualFold(s.value, "true") && !strings.EqualFold(after, "true"):
		return "The topic's objects will be deleted, with all records that are no longer on disk, read or not.", true
	case s.name == protocol.DeletionProtection && s.value == "true" && !strings.EqualFold(after, "true"):
		return "The topic and its records can then be deleted.", false
	case s.name == "min.insync.replicas":
		return "A partition with fewer in-sync replicas rejects writes with acks=all.", false
	}
	return "", false
}

// alterSetting sets a value, or removes the topic's own if it is nil.
func (t topic) alterSetting(ctx context.Context, name string, value *string, validateOnly bool) error {
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Op: kmsg.IncrementalAlterConfigOpSet, Value: value}
	if value == nil {
		change.Op = kmsg.IncrementalAlterConfigOpDelete
	}
	q := kmsg.IncrementalAlterConfigsRequest{ValidateOnly: validateOnly, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change}}}}
	r, err := q.RequestWith(ctx, t.survey.Source())
	for i := 0; err == nil && i < len(r.Resources); i++ {
		err = fault.OfResponse(r.Resources[i].ErrorCode, r.Resources[i].ErrorMessage)
	}
	return err
}
