package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// ackHeartbeat is the heartbeat of consumers that take the answers to flow control as
// acknowledgements.
const ackHeartbeat = time.Second

// setConsumerDefaults fills in what a consumer's configuration leaves out.
func setConsumerDefaults(c *server.ConsumerConfig, stream *server.StreamConfig) {
	c.Metadata = withoutLevels(c.Metadata)
	if c.Name == "" {
		c.Name = c.Durable
	}
	if c.MaxDeliver <= 0 {
		c.MaxDeliver = -1
	}
	c.MaxAckPending = max(c.MaxAckPending, -1)
	for _, n := range []*int{&c.MaxWaiting, &c.MaxRequestBatch, &c.MaxRequestMaxBytes} {
		*n = max(*n, 0)
	}
	for _, d := range []*time.Duration{&c.MaxRequestExpires, &c.Heartbeat, &c.InactiveThreshold, &c.PinnedTTL} {
		*d = max(*d, 0)
	}
	if c.DeliverSubject == "" && c.MaxWaiting == 0 {
		c.MaxWaiting = server.JSWaitQueueDefaultMax
	}
	if c.AckWait == 0 && (c.AckPolicy == server.AckExplicit || c.AckPolicy == server.AckAll) {
		c.AckWait = server.JsAckWaitDefault
	}
	if len(c.BackOff) > 0 {
		c.AckWait = c.BackOff[0]
	}
	if c.MaxAckPending == 0 {
		c.MaxAckPending = stream.ConsumerLimits.MaxAckPending
	}
	if c.MaxAckPending == 0 && c.AckPolicy != server.AckNone {
		c.MaxAckPending = server.JsDefaultMaxAckPending
	}
	if c.InactiveThreshold == 0 {
		c.InactiveThreshold = stream.ConsumerLimits.InactiveThreshold
	}
	if c.InactiveThreshold == 0 && c.Durable == "" {
		c.InactiveThreshold = server.JsDeleteWaitTimeDefault
	}
	if c.PriorityPolicy == server.PriorityPinnedClient && c.PinnedTTL == 0 {
		c.PinnedTTL = server.JsDefaultPinnedTTL
	}
}

// CheckConsumer returns what is wrong with a consumer's configuration, which has its defaults.
func CheckConsumer(c *server.ConsumerConfig, stream *server.StreamConfig) *server.ApiError {
	switch {
	case c.Name != "" && !ValidName(c.Name):
		return Invalid(`consumer name can not contain '.', '*', '>', '\', '/'`)
	case c.Durable != "" && c.Durable != c.Name:
		return server.NewJSConsumerCreateDurableAndNameMismatchError()
	case c.Replicas < 0:
		return server.NewJSReplicasCountCannotBeNegativeError()
	case c.Replicas > stream.Replicas:
		return server.NewJSConsumerReplicasExceedsStreamError()
	case c.Replicas != 0 && c.Replicas != stream.Replicas && stream.Retention != server.LimitsPolicy:
		return server.NewJSConsumerReplicasShouldMatchStreamError()
	case len(c.Description) > server.JSMaxDescriptionLen:
		return server.NewJSConsumerDescriptionTooLongError(server.JSMaxDescriptionLen)
	case metadataBytes(c.Metadata) > server.JSMaxMetadataLen:
		return server.NewJSConsumerMetadataLengthError(fmt.Sprintf("%dKB", server.JSMaxMetadataLen/1024))
	}
	for _, check := range []func(*server.ConsumerConfig, *server.StreamConfig) *server.ApiError{checkAcks, checkDelivery, checkLimits, checkFilters, checkStart, checkReports, checkPriority} {
		if err := check(c, stream); err != nil {
			return err
		}
	}
	return nil
}

// checkAcks checks how long and how often a consumer waits for an acknowledgement.
func checkAcks(c *server.ConsumerConfig, _ *server.StreamConfig) *server.ApiError {
	switch {
	case slices.ContainsFunc(c.BackOff, func(d time.Duration) bool { return d < 0 }):
		return server.NewJSConsumerBackOffNegativeError()
	case c.AckWait < 0:
		return server.NewJSConsumerAckWaitNegativeError()
	case c.AckPolicy != server.AckFlowControl && c.MaxDeliver != -1 && len(c.BackOff) > c.MaxDeliver:
		return server.NewJSConsumerMaxDeliverBackoffError()
	case c.AckPolicy != server.AckFlowControl:
		return nil
	case c.DeliverSubject == "":
		return server.NewJSConsumerAckFCRequiresPushError()
	case !c.FlowControl:
		return server.NewJSConsumerAckFCRequiresFCError()
	case c.Heartbeat != ackHeartbeat:
		return Invalid("flow control ack policy heartbeat needs to be 1s")
	case c.MaxAckPending <= 0:
		return server.NewJSConsumerAckFCRequiresMaxAckPendingError()
	case c.AckWait != 0 || len(c.BackOff) > 0:
		return server.NewJSConsumerAckFCRequiresNoAckWaitError()
	case c.MaxDeliver > 0:
		return server.NewJSConsumerAckFCRequiresNoMaxDeliverError()
	}
	return nil
}

// checkLimits checks the stream's limits for consumers, and those for the direct consumers by which
// NATS servers copy a stream.
func checkLimits(c *server.ConsumerConfig, stream *server.StreamConfig) *server.ApiError {
	switch most := stream.ConsumerLimits; {
	case most.MaxAckPending > 0 && c.MaxAckPending > most.MaxAckPending:
		return server.NewJSConsumerMaxPendingAckExcessError(most.MaxAckPending)
	case most.InactiveThreshold > 0 && c.InactiveThreshold > most.InactiveThreshold:
		return server.NewJSConsumerInactiveThresholdExcessError(most.InactiveThreshold)
	case c.Direct && c.DeliverSubject == "":
		return server.NewJSConsumerDirectRequiresPushError()
	case c.Direct && c.Durable != "":
		return server.NewJSConsumerDirectRequiresEphemeralError()
	}
	return nil
}

// checkReports checks what a consumer sends besides messages.
func checkReports(c *server.ConsumerConfig, _ *server.StreamConfig) *server.ApiError {
	if c.SampleFrequency != "" {
		if n, err := strconv.Atoi(strings.TrimSuffix(c.SampleFrequency, "%")); err != nil || n < 0 {
			return server.NewJSConsumerInvalidSamplingError(err)
		}
	}
	if c.FlowControl && c.Heartbeat == 0 {
		return server.NewJSConsumerWithFlowControlNeedsHeartbeatsError()
	}
	return nil
}

// checkDelivery checks the options that only push or only pull consumers have.
func checkDelivery(c *server.ConsumerConfig, stream *server.StreamConfig) *server.ApiError {
	if c.DeliverSubject == "" {
		switch {
		case c.AckPolicy == server.AckNone && stream.Retention == server.WorkQueuePolicy:
			return server.NewJSConsumerPullRequiresAckError()
		case c.RateLimit > 0:
			return server.NewJSConsumerPullWithRateLimitError()
		case c.Heartbeat > 0:
			return server.NewJSConsumerHBRequiresPushError()
		case c.FlowControl:
			return server.NewJSConsumerFCRequiresPushError()
		case c.MaxRequestExpires != 0 && c.MaxRequestExpires < time.Millisecond:
			return server.NewJSConsumerMaxRequestExpiresTooSmallError()
		}
		return nil
	}
	switch {
	case !subject.Valid(c.DeliverSubject):
		return server.NewJSConsumerInvalidDeliverSubjectError()
	case !subject.Literal(c.DeliverSubject):
		return server.NewJSConsumerDeliverToWildcardsError()
	case len(stream.Subjects) > 0 && subject.MatchesAny(c.DeliverSubject, stream.Subjects):
		return server.NewJSConsumerDeliverCycleError()
	case c.MaxWaiting != 0:
		return server.NewJSConsumerPushMaxWaitingError()
	case c.MaxAckPending > 0 && c.AckPolicy == server.AckNone:
		return server.NewJSConsumerMaxPendingAckPolicyRequiredError()
	case c.Heartbeat > 0 && c.Heartbeat < 100*time.Millisecond:
		return server.NewJSConsumerSmallHeartbeatError()
	}
	return nil
}

func checkFilters(c *server.ConsumerConfig, _ *server.StreamConfig) *server.ApiError {
	if c.FilterSubject != "" && len(c.FilterSubjects) > 0 {
		return server.NewJSConsumerDuplicateFilterSubjectsError()
	}
	filters := consumer.Filters(c)
	for _, f := range filters {
		if f == "" {
			return server.NewJSConsumerEmptyFilterError()
		}
		if !subject.Valid(f) {
			return server.NewJSStreamInvalidConfigError(server.ErrBadSubject)
		}
	}
	includes := func(a, b string) bool { return subject.Matches(a, b) || subject.Matches(b, a) }
	if _, _, found := subject.FindPair(filters, includes); found {
		return server.NewJSConsumerOverlappingSubjectFiltersError()
	}
	return nil
}

// startNames are how error messages name the policies.
var startNames = map[server.DeliverPolicy]string{server.DeliverAll: "all", server.DeliverLast: "last", server.DeliverLastPerSubject: "last per subject",
	server.DeliverNew: "new", server.DeliverByStartSequence: "by start sequence", server.DeliverByStartTime: "by start time"}

// checkStart checks that exactly the start is given that the policy needs.
func checkStart(c *server.ConsumerConfig, _ *server.StreamConfig) *server.ApiError {
	name := startNames[c.DeliverPolicy]
	wrong := func(what string) *server.ApiError {
		return server.NewJSConsumerInvalidPolicyError(errors.New("consumer delivery policy is deliver " + name + ", but optional " + what))
	}
	bySequence, byTime := c.DeliverPolicy == server.DeliverByStartSequence, c.DeliverPolicy == server.DeliverByStartTime
	switch {
	case bySequence && c.OptStartSeq == 0:
		return wrong("start sequence is not set")
	case byTime && c.OptStartTime == nil:
		return wrong("start time is not set")
	case !bySequence && c.OptStartSeq > 0 && byTime:
		return wrong("start start sequence is also set")
	case !bySequence && c.OptStartSeq > 0:
		return wrong("start sequence is also set")
	case !byTime && c.OptStartTime != nil:
		return wrong("start time is also set")
	case c.DeliverPolicy == server.DeliverLastPerSubject && len(consumer.Filters(c)) == 0:
		return wrong("filter subject is not set")
	}
	return nil
}

func checkPriority(c *server.ConsumerConfig, _ *server.StreamConfig) *server.ApiError {
	if c.PriorityPolicy == server.PriorityNone {
		switch {
		case len(c.PriorityGroups) > 0:
			return server.NewJSConsumerPriorityGroupWithPolicyNoneError()
		case c.PinnedTTL > 0:
			return server.NewJSConsumerPinnedTTLWithoutPriorityPolicyNoneError()
		}
		return nil
	}
	if c.DeliverSubject != "" {
		return server.NewJSConsumerPushWithPriorityGroupError()
	}
	if len(c.PriorityGroups) == 0 {
		return server.NewJSConsumerPriorityPolicyWithoutGroupError()
	}
	for _, g := range c.PriorityGroups {
		if g == "" {
			return server.NewJSConsumerEmptyGroupNameError()
		}
		if len(g) > 16 || strings.Trim(strings.ToLower(g), "abcdefghijklmnopqrstuvwxyz0123456789/_=-") != "" {
			return server.NewJSConsumerInvalidGroupNameError()
		}
	}
	return nil
}

// CheckWorker checks what a work queue asks of a new consumer.
func CheckWorker(c *server.ConsumerConfig) *server.ApiError {
	switch {
	case c.AckPolicy != server.AckExplicit && c.AckPolicy != server.AckFlowControl:
		return server.NewJSConsumerWQRequiresExplicitAckError()
	case c.DeliverPolicy != server.DeliverAll:
		return server.NewJSConsumerWQConsumerNotDeliverAllError()
	}
	return nil
}

// CheckConsumerUpdate returns why a consumer cannot get another configuration.
func CheckConsumerUpdate(before, c *server.ConsumerConfig, interest func(string) bool) *server.ApiError {
	start := func(c *server.ConsumerConfig) string {
		if c.OptStartTime == nil {
			return ""
		}
		return c.OptStartTime.UTC().String()
	}
	why := ""
	switch {
	case before.DeliverPolicy != c.DeliverPolicy:
		why = "deliver policy can not be updated"
	case before.MemoryStorage != c.MemoryStorage:
		why = "storage type can not be updated"
	case before.Direct != c.Direct:
		why = "direct can not be updated"
	case before.Sourcing != c.Sourcing:
		why = "sourcing can not be updated"
	case before.OptStartSeq != c.OptStartSeq:
		why = "start sequence can not be updated"
	case start(before) != start(c):
		why = "start time can not be updated"
	case before.AckPolicy != c.AckPolicy:
		why = "ack policy can not be updated"
	case before.ReplayPolicy != c.ReplayPolicy:
		why = "replay policy can not be updated"
	case before.Heartbeat != c.Heartbeat:
		why = "heart beats can not be updated"
	case before.FlowControl != c.FlowControl:
		why = "flow control can not be updated"
	case before.DeliverSubject == "" && c.DeliverSubject != "":
		why = "can not update pull consumer to push based"
	case before.DeliverSubject != "" && c.DeliverSubject == "":
		why = "can not update push consumer to pull based"
	case before.DeliverSubject != c.DeliverSubject && interest(before.DeliverSubject):
		return server.NewJSConsumerNameExistError()
	case before.MaxWaiting != c.MaxWaiting:
		why = "max waiting can not be updated"
	}
	if why != "" {
		return server.NewJSConsumerCreateError(errors.New(why))
	}
	return nil
}
