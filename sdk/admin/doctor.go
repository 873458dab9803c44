package admin

import (
	"context"

	"github.com/troupe-broker/troupe/sdk/text"
)

// DiagnoseOptions are the options of [Client.Diagnose].
type DiagnoseOptions struct {
	// Flags are added to each command, so that it reaches this cluster: "-b", "host:9092".
	Flags []string
	// Cluster is the state of the cluster if the caller has just loaded it. It is not changed.
	Cluster *Cluster
}

// Diagnose checks the cluster and returns what is wrong with it. It changes nothing.
//
// It has no error: a cluster that does not answer is a finding, and a request that is refused
// leaves its checks in [Diagnosis.NotChecked].
func (c *Client) Diagnose(ctx context.Context, options DiagnoseOptions) Diagnosis {
	d := Diagnosis{Findings: []Finding{}, NotChecked: []SkippedCheck{}}
	cluster := options.Cluster
	if cluster == nil {
		var err error
		cluster, err = c.DescribeCluster(ctx)
		if err != nil {
			d.NotChecked = append(d.NotChecked, SkippedCheck{"nodes and partitions", text.Escape(err.Error())})
			return d
		}
	}
	if cluster.NoMajority != "" {
		d.Findings = append(d.Findings, Finding{Kind: FindingNoMajority, Severity: SeverityCritical,
			Summary: "The metadata quorum has no majority.", Evidence: []string{cluster.NoMajority + "."}, Remedy: "Start the missing nodes."})
	}
	sortByHarm(d.Findings)
	return d
}
