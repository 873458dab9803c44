package kafkatools

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

const (
	// retryPause is short and does not grow, so that a tool notices a broker's start at once.
	retryPause = 100 * time.Millisecond
	// defaultTimeout is Kafka's default.api.timeout.ms.
	defaultTimeout = time.Minute
)

// cluster sends the requests of a tool, and repeats them while no broker can be reached.
type cluster struct {
	ctx    context.Context
	client *kgo.Client
	// timeout limits each call with all its attempts.
	timeout time.Duration
	warnf   func(format string, args ...any)
}

// baseOptions precede the options from the user's properties.
func baseOptions() []kgo.Opt {
	return []kgo.Opt{
		kgo.RetryBackoffFn(func(int) time.Duration { return retryPause }),
		kgo.MetadataMinAge(retryPause),
		kgo.DisableClientMetrics(),
	}
}

// connectAdmin returns the cluster for --bootstrap-server and --command-config.
func (v *invocation) connectAdmin() (*cluster, error) {
	return v.connect(v.clientProperties("command-config", ""))
}

// connect returns the cluster for some properties, unless the command line has a mistake. It opens
// no connection yet. The cluster must be closed.
func (v *invocation) connect(p clientProperties) (*cluster, error) {
	p.setDefault("client.id", "adminclient-1")
	timeout := p.duration(v.options, "default.api.timeout.ms",
		max(defaultTimeout, p.duration(v.options, "request.timeout.ms", 0)))
	if v.err != nil {
		return nil, v.err
	}
	options, err := p.clientOptions("")
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append(baseOptions(), options...)...)
	return &cluster{ctx: v.ctx, client: client, timeout: timeout, warnf: v.warnf}, err
}

func (c *cluster) close() { c.client.Close() }

// retry repeats an attempt until it succeeds, fails for good, or the timeout ends. call is the
// name that Kafka's error has for it.
func (c *cluster) retry(call string, attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(c.ctx, c.timeout)
	defer cancel()
	for hasWarned := false; ctx.Err() == nil; delay.For(ctx, retryPause) {
		err := attempt(ctx)
		if err == nil || (ctx.Err() == nil && !isTransient(err)) {
			return err
		}
		if !hasWarned && ctx.Err() == nil {
			c.warnf("WARN The broker is not available, retrying: %v", err)
			hasWarned = true
		}
	}
	if c.ctx.Err() != nil {
		return c.ctx.Err()
	}
	return newException(kerr.RequestTimedOut, "Timed out waiting for a node assignment. Call: "+call)
}

// isTransient reports whether an error can be that of a broker which is still starting. A refused
// login or certificate is final.
func isTransient(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Retriable && code != kerr.UnknownTopicOrPartition
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return false
	}
	if e, ok := errors.AsType[*net.OpError](err); ok {
		return e.Op != "remote error" // an alert of TLS
	}
	_, isEarlyEnd := errors.AsType[*kgo.ErrFirstReadEOF](err)
	return isEarlyEnd || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, context.DeadlineExceeded) || kgo.IsRetryableBrokerErr(err)
}

// send returns the response to a request. check returns the error in a response, and can be nil.
func send[R kmsg.Response](c *cluster, call string, request kmsg.Request, check func(R) error) (response R, err error) {
	err = c.retry(call, func(ctx context.Context) error {
		got, err := c.client.Request(ctx, request)
		if err != nil {
			return err
		}
		response = got.(R)
		if check == nil {
			return nil
		}
		return check(response)
	})
	return response, err
}

// metadata returns the brokers, and the topics with some names. nil stands for all topics.
func (c *cluster) metadata(call string, topics []string) (*kmsg.MetadataResponse, error) {
	request := kmsg.NewPtrMetadataRequest()
	if topics != nil {
		request.Topics = []kmsg.MetadataRequestTopic{}
	}
	for _, topic := range topics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	return send(c, call, request, func(r *kmsg.MetadataResponse) error {
		if len(r.Brokers) == 0 {
			return newException(kerr.LeaderNotAvailable, "The cluster has no broker yet.")
		}
		slices.SortFunc(r.Brokers, func(a, b kmsg.MetadataResponseBroker) int { return int(a.NodeID - b.NodeID) })
		return nil
	})
}

// brokers returns metadata without topics.
func (c *cluster) brokers() (*kmsg.MetadataResponse, error) {
	return c.metadata("listNodes", []string{})
}

// supports reports whether the brokers have an API.
func (c *cluster) supports(key kmsg.Key) (bool, error) {
	versions, err := send[*kmsg.ApiVersionsResponse](c, "apiVersions", apiVersionsRequest(), nil)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(versions.ApiKeys,
		func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key.Int16() }), nil
}

func apiVersionsRequest() *kmsg.ApiVersionsRequest {
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName = "troupe-kafka-tools"
	request.ClientSoftwareVersion = kafkaVersion
	return request
}

// configs returns the settings of some resources of one type by their names, with their synonyms.
func (c *cluster) configs(kind kmsg.ConfigResourceType,
	names ...string) (map[string][]kmsg.DescribeConfigsResponseResourceConfig, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.IncludeSynonyms = true
	for _, name := range names {
		request.Resources = append(request.Resources,
			kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name})
	}
	all := map[string][]kmsg.DescribeConfigsResponseResourceConfig{}
	_, err := send(c, "describeConfigs", request, func(r *kmsg.DescribeConfigsResponse) error {
		for _, resource := range r.Resources {
			if resource.ErrorCode != 0 {
				return responseError(resource.ErrorCode, resource.ErrorMessage)
			}
			all[resource.ResourceName] = resource.Configs
		}
		return nil
	})
	return all, err
}
