package rest

import (
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

func (s *Server) reviewTakeover(r *request) (response, error) {
	var body struct {
		Config       map[string]string `json:"config"`
		OtherCluster string            `json:"other_cluster"`
		Topics       []string          `json:"topics"`
		offsetList
	}
	if err := r.decode(&body, `{"config": {"name": "…", "connector.class": "…", …}, "offsets": […]}`); err != nil {
		return response{}, err
	}
	review := s.worker.ReviewTakeover(r.ctx,
		worker.JavaConnector{Settings: body.Config, Offsets: body.Offsets, OtherCluster: body.OtherCluster, Topics: body.Topics})
	return ok(client.TakeoverReview{Problems: listProblems(review.Problems), Warnings: listProblems(review.Warnings),
		Differences: review.Differences, Offsets: listOffsets(review.Offsets)})
}

func listProblems(problems worker.Problems) (all []client.Problem) {
	for _, p := range problems {
		all = append(all, client.Problem(p))
	}
	return all
}

func listOffsets(offsets []connect.Offset) (all []client.Offset) {
	for _, o := range offsets {
		all = append(all, client.Offset{Partition: o.Partition, Offset: o.Position})
	}
	return all
}
