package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/internal/renewal"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// certificateCollector collects what the doctor gets about certificates.
type certificateCollector struct{ config *Config }

var (
	certificateLabels       = []string{"source", "role", "sha256"}
	certificateExpiryDesc   = prometheus.NewDesc(renewal.ExpiryMetric, renewal.ExpiryHelp, certificateLabels, nil)
	certificateLifetimeDesc = prometheus.NewDesc(renewal.LifetimeMetric, renewal.LifetimeHelp, certificateLabels, nil)
	certificateProblemsDesc = prometheus.NewDesc(renewal.ProblemsMetric, renewal.ProblemsHelp, []string{"kind"}, nil)
	certificateUseDesc      = prometheus.NewDesc("troupe_certificate_connections",
		"Open connections of clients whose certificates are from a trusted CA. Absent if there are none.",
		certificateLabels, nil)
)

// Describe implements prometheus.Collector.
func (certificateCollector) Describe(to chan<- *prometheus.Desc) {
	to <- certificateExpiryDesc
	to <- certificateLifetimeDesc
	to <- certificateProblemsDesc
	to <- certificateUseDesc
}

// Collect implements prometheus.Collector.
func (c certificateCollector) Collect(to chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, value int64, labels ...string) {
		to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), labels...)
	}
	seen := map[[3]string]bool{} // several keys can share an intermediate certificate
	for _, cert := range c.config.certificates() {
		labels := [...]string{cert.Port, renewal.Presented, cert.Fingerprint}
		if cert.Authority {
			labels[1] = renewal.Trusted
		}
		if !seen[labels] {
			seen[labels] = true
			gauge(certificateExpiryDesc, cert.NotAfter.Unix(), labels[:]...)
			gauge(certificateLifetimeDesc, cert.NotAfter.Unix()-cert.NotBefore.Unix(), labels[:]...)
			if cert.Connections > 0 {
				gauge(certificateUseDesc, int64(cert.Connections), labels[:]...)
			}
		}
	}
	counts := map[vitals.CertificateProblemKind]int64{vitals.UnusableFiles: 0, vitals.RefusedByNode: 0,
		vitals.RefusedClients: 0}
	for _, problem := range c.config.certificateProblems() {
		counts[problem.Kind]++
	}
	for kind, count := range counts {
		gauge(certificateProblemsDesc, count, string(kind))
	}
}
