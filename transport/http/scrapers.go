package http

import (
	"maps"
	"math"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
)

const (
	// scrapesMax is how many scrapes may run at a time: each asks all groups for their offsets.
	scrapesMax = 4
	// scrapersMax bounds the scrapers that a node remembers.
	scrapersMax = 256
	// scraperKeptFor is short, because another scraper can get the same address later.
	scraperKeptFor = 10 * time.Minute
	// firstScrapeWithin is the time after a node's start in which a running Prometheus reaches it.
	firstScrapeWithin = 2 * time.Minute
)

// Scraper identifies a program that reads the metrics again and again.
type Scraper struct {
	Host, Agent string
	// IsPrometheus is set if it sends the header of Prometheus and its kin.
	IsPrometheus bool
}

func scraperOf(r *http.Request) Scraper {
	const agentBytesMax = 100
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	agent := r.UserAgent()
	return Scraper{Host: host, Agent: string([]byte(agent[:min(len(agent), agentBytesMax)])),
		IsPrometheus: r.Header.Get("X-Prometheus-Scrape-Timeout-Seconds") != ""}
}

// scraperGatherer is a gatherer whose values depend on what a scraper has seen before.
type scraperGatherer interface {
	GatherFor(Scraper) ([]*dto.MetricFamily, error)
}

func gatherFor(s Scraper, g prometheus.Gatherer) ([]*dto.MetricFamily, error) {
	if own, ok := g.(scraperGatherer); ok {
		return own.GatherFor(s)
	}
	return g.Gather()
}

// metricsHandler serves /metrics.
func metricsHandler(metrics prometheus.Gatherer, problems promhttp.Logger) http.HandlerFunc {
	running := make(chan struct{}, scrapesMax)
	options := promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError, ErrorLog: problems}
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case running <- struct{}{}:
			defer func() { <-running }()
		default:
			writeText(w, http.StatusServiceUnavailable, "too many scrapes at once: try again later")
			return
		}
		gather := func() ([]*dto.MetricFamily, error) { return gatherFor(scraperOf(r), metrics) }
		promhttp.HandlerFor(prometheus.GathererFunc(gather), options).ServeHTTP(w, r)
	}
}

// scrapers remembers which series each scraper has seen.
//
// Prometheus counts only the growth between two samples, so it must get a new counter as zero
// first. It must never get zero after a higher value, which it would take for a reset and count
// twice. So a scraper that the node does not know gets all values as they are.
type scrapers struct {
	began time.Time

	mu   sync.Mutex
	last map[Scraper]scrape
}

type scrape struct {
	at time.Time
	// serial is the ledger's at that time.
	serial int64
}

// record notes a scrape, and returns the serial above which series are new to the scraper.
func (s *scrapers) record(who Scraper, now scrape) (seen int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.last, func(_ Scraper, last scrape) bool { return now.at.Sub(last.at) > scraperKeptFor })
	before, isKnown := s.last[who]
	if !isKnown && len(s.last) >= scrapersMax {
		return math.MaxInt64
	}
	s.last[who] = scrape{now.at, max(now.serial, before.serial)}
	if isKnown || (who.IsPrometheus && now.at.Sub(s.began) < firstScrapeWithin) {
		return before.serial
	}
	return math.MaxInt64
}
