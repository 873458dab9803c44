package mirror

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/apps/mirror/promotion"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// refusalError returns the error with which a promotion or a failover ends.
func refusalError(mirror string, r promotion.Reason, givesUp bool) error {
	why := sentence(mirror, r)
	if givesUp {
		why += ". If the source is gone, `troupe mirror failover " + mirror + "` promotes what has been copied"
	}
	return errors.New(why)
}

func sentences(mirror string, reasons []promotion.Reason) (all []string) {
	for _, r := range reasons {
		all = append(all, sentence(mirror, r))
	}
	return all
}

// sentence words a reason for the operator: a note as whole sentences, any other as a clause.
func sentence(mirror string, r promotion.Reason) string {
	the := func(noun string) string { return nameSome(noun, r.Names) }
	clause := func(noun, singular, plural, rest string) string {
		if len(r.Names) > 1 {
			return the(noun) + " " + plural + " " + rest
		}
		return the(noun) + " " + singular + " " + rest
	}
	hasNo := func(noun string) string {
		return fmt.Sprintf("the mirror has no %s %s: `troupe mirror status %s` shows all", noun, r.Names[0], mirror)
	}
	switch r.Kind {
	case promotion.MirrorDeleted:
		return errDeleted.Error()
	case promotion.MirrorFailedOver:
		return "the mirror " + mirror + " has failed over"
	case promotion.MirrorPaused:
		return "the mirror is paused: run `troupe mirror resume " + mirror + "` first"
	case promotion.TopicNotCopied:
		return the("topic") + " is not copied: " + r.Cause + ". To promote only other topics, name them with --topic"
	case promotion.TopicStopped:
		return the("topic") + " is stopped: " + r.Cause
	case promotion.NoSuchTopic:
		return hasNo("topic")
	case promotion.NoSuchGroup:
		return hasNo("group")
	case promotion.NoSuchCopy:
		return hasNo("copy of")
	case promotion.ProducersWrite:
		return "producers still write to " + the("topic") + " at the source: stop them, and run the command again. " +
			"If a topic's last records do not matter, open it with `troupe mirror failover " + mirror +
			" --topic NAME`, or leave it out with `troupe mirror update " + mirror + " --exclude-topics`"

	case promotion.StepFailed:
		return r.Err.Error()
	case promotion.EndUnknown:
		why := cmp.Or(r.Err, errors.New("its topic has changed, or is hidden"))
		return fmt.Sprintf("the source's end of %s is not known: %v", r.Names[0], why)
	case promotion.OffsetsNotCopied:
		return fmt.Sprintf("the offsets of %s are not copied: %v", the("group"), r.Err)

	case promotion.DeletionsPending:
		return clause("topic", "has", "have", "records that the source has deleted")
	case promotion.TopicsBehind:
		return clause("topic", "is", "are", text.Plural(r.Records, "record")+" behind")
	case promotion.OpenTransactions:
		return clause("topic", "has an open transaction", "have open transactions", "at the source")
	case promotion.RecentWrites:
		return clause("topic", "was", "were", "written at the source within the last "+text.Duration(r.Quiet))
	case promotion.GroupsHaveMembers:
		return clause("group", "still has", "still have", "members at the source")
	case promotion.CutPending:
		return "some topic of the mirror has not reached the source's last cut"
	case promotion.GroupsBehind:
		return clause("group", "has", "have", "read records that are not copied yet")
	}
	return noteOf(mirror, r)
}

// noteOf words a reason that neither refuses nor delays a job.
func noteOf(mirror string, r promotion.Reason) string {
	the := func(noun string) string { return nameSome(noun, r.Names) }
	switch r.Kind {
	case promotion.DeletedAtSource:
		return "The source no longer has " + the("topic") + ", or a filter applies; the last copy is promoted."
	case promotion.GroupIncomplete:
		return fmt.Sprintf("The group %s is not copied wholly: %v.", r.Names[0], r.Err)
	case promotion.WorkersRemain:
		return "Workers of " + the("share group") + " still run at the source. " +
			"Stop them: the records that they finish from now on are delivered here again."
	case promotion.MembersRemain:
		return "Members of " + the("group") + " still run at the source, so their offsets go on being copied. " +
			"Stop them, and run `troupe mirror promote " + mirror + " --group NAME` before they start here."
	case promotion.OffsetsLower:
		return "Some offsets of " + the("group") + " are lower here than at the source, so records may be read again."
	case promotion.OffsetsHigher:
		return "Some offsets of " + the("group") + " are higher here than at the source. Unless its consumers " +
			"have moved already, they would skip records: set the offsets with `troupe group reset`."

	case promotion.SourceAnswers:
		return "The source has answered a moment ago. If it still runs, stop its clients: " +
			"they do not notice a failover."
	case promotion.FailbackWithoutCut:
		return "The failback has not reached a cut: transactions can be torn, and groups can lack their offsets."
	case promotion.SourceIsCopy:
		return "The source's topics are a mirror's copies themselves, so transactions can be torn."
	case promotion.StartingOver:
		return "Partitions of " + the("topic") + " were being copied again from their start, and are empty." +
			" `troupe salvage` reads their former records, unless a full disk has deleted them."
	case promotion.StoppedEarlier:
		return "The copying of " + the("topic") + " had stopped earlier."
	case promotion.NeverCopied:
		return "There is no copy of " + the("topic") + "."
	}
	return ""
}
