//go:build integration

package records

import (
	"bufio"
	"encoding/json"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/registry/rest"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// site is the section with a cluster of its own.
type site struct {
	testing.TB
	cluster  *embed.Cluster
	url      string
	kafka    *kgo.Client
	admin    *kadm.Client
	registry *rest.Client
	user     *web.User
	// running counts the requests that are being served.
	running *atomic.Int64
}

func newSite(t testing.TB, with ...embed.Option) *site {
	// Tests write fixed timestamps, which retention would find expired 30 s after the start.
	with = append([]embed.Option{embed.Set("log.retention.ms", "-1")}, with...)
	s := &site{TB: t, running: new(atomic.Int64), cluster: embed.Start(t, append(with, embed.Registry())...)}
	s.kafka = s.newClient()
	s.admin = kadm.NewClient(s.kafka)
	var err error
	s.registry, err = rest.Open(rest.Config{URL: s.cluster.RegistryURL()})
	s.must(err)
	s.user = &web.User{Principal: "User:ann", Kafka: s.newClient(), Registry: func() (*rest.Client, error) { return s.registry, nil }}
	pages := web.NewSite(Section())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.running.Add(1)
		defer s.running.Add(-1)
		pages.Serve(w, r, s.user)
	}))
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

// in returns the site for a subtest.
func (s site) in(t *testing.T) *site {
	s.TB = t
	return &s
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) newClient(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(s.cluster.Addrs()...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MaxBufferedRecords(1 << 21)}, options...)...)
	s.must(err)
	s.Cleanup(client.Close)
	return client
}

func (s *site) create(topic string, partitions int32) {
	s.Helper()
	_, err := s.admin.CreateTopic(s.Context(), partitions, 1, map[string]*string{"max.message.bytes": new("200000000")}, topic)
	s.must(err)
}

func (s *site) produce(client *kgo.Client, topic string, records ...*kgo.Record) {
	s.Helper()
	for _, r := range records {
		r.Topic = topic
	}
	s.must(client.ProduceSync(s.Context(), records...).FirstErr())
}

func (s *site) open(address string) io.ReadCloser {
	s.Helper()
	response, err := http.Get(s.url + strings.TrimPrefix(address, "."))
	s.must(err)
	return response.Body
}

func (s *site) get(address string) string {
	s.Helper()
	body := s.open(address)
	defer body.Close()
	content, err := io.ReadAll(body)
	s.must(err)
	return string(content)
}

// events calls each with the events of an address until it returns false, or they end.
func (s *site) events(address string, each func(event) bool) {
	s.Helper()
	body := s.open(address)
	defer body.Close()
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, 1<<22)
	for lines.Scan() {
		var e event
		if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
			s.must(json.Unmarshal([]byte(data), &e))
			if !each(e) {
				return
			}
		}
	}
}

func find(pattern, markup string) string {
	if found := regexp.MustCompile(pattern).FindStringSubmatch(markup); found != nil {
		return html.UnescapeString(found[1])
	}
	return ""
}

// listed is a page with all its events.
type listed struct {
	// places are like "partition/offset".
	places             []string
	text, older, newer string
}

func placesIn(markup string) (places []string) {
	for _, link := range regexp.MustCompile(`records-open" href="./record\?([^"]*)`).FindAllStringSubmatch(markup, -1) {
		query, _ := url.ParseQuery(html.UnescapeString(link[1]))
		places = append(places, query.Get("partition")+"/"+query.Get("offset"))
	}
	return places
}

func (s *site) list(address string) listed {
	s.Helper()
	markup := s.get(address)
	l, footer := listed{places: placesIn(markup)}, markup
	if more := find(`data-events="([^"]*)"`, markup); more != "" {
		s.events(more, func(e event) bool {
			for _, place := range placesIn(string(e.Rows)) {
				if strings.Contains(markup, "data-prepends") {
					l.places = append([]string{place}, l.places...)
				} else {
					l.places = append(l.places, place)
				}
			}
			footer = string(e.Footer)
			markup += string(e.Rows + e.Notices + e.Footer)
			return true
		})
	}
	l.text = html.UnescapeString(markup)
	l.older = find(`href="([^"]*)">Older`, footer)
	l.newer = find(`href="([^"]*)">Newer`, footer)
	return l
}

func (s *site) search(topic string, pairs ...string) listed {
	s.Helper()
	return s.list(web.URL("records", append(pairs, "topic", topic)...))
}

func (s *site) expect(got string, wanted ...string) {
	s.Helper()
	for _, w := range wanted {
		if !strings.Contains(got, w) {
			_, content, _ := strings.Cut(got, `records-notices`)
			s.Errorf("%q is missing in:\n%.1500s\n%.2500s", w, got[max(len(got)-1500, 0):], content)
		}
	}
}

func (s *site) expectPlaces(l listed, wanted string) {
	s.Helper()
	if got := strings.Join(l.places, " "); got != wanted {
		s.Errorf("the list has %q, want %q: %s", got, wanted, find(`(?s)class="notice tone-\w+">(.{0,400})`, l.text))
	}
}
