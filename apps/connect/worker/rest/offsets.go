package rest

import (
	"errors"
	"net/http"
	"net/url"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

type offsetList struct {
	Offsets []connect.Offset `json:"offsets"`
}

func (s *Server) offsets(r *request) (response, error) {
	offsets, err := s.worker.Offsets(r.ctx, r.name)
	return response{http.StatusOK, offsetList{append([]connect.Offset{}, offsets...)}}, err
}

func (s *Server) alterOffsets(r *request) (response, error) {
	var body offsetList
	if err := r.decode(&body, `{"offsets": [{"partition": {…}, "offset": {…}}]}`); err != nil {
		return response{}, err
	}
	if len(body.Offsets) == 0 {
		return response{}, refusal(http.StatusBadRequest, "Partitions / offsets need to be provided for an alter offsets request")
	}
	return s.changedOffsets(r, "altered", s.worker.AlterOffsets(r.ctx, r.name, body.Offsets))
}

func (s *Server) resetOffsets(r *request) (response, error) {
	return s.changedOffsets(r, "reset", s.worker.ResetOffsets(r.ctx, r.name))
}

func (s *Server) changedOffsets(r *request, how string, err error) (response, error) {
	if status, _ := s.worker.Status(r.name); errors.Is(err, worker.ErrRefused) && status.State != worker.Stopped {
		err = refusal(http.StatusBadRequest, "Connectors must be in the STOPPED state before their offsets can be modified. This can be done "+
			"for the specified connector by issuing a 'PUT' request to the '/connectors/%s/stop' endpoint", url.PathEscape(r.name))
	}
	return response{http.StatusOK, client.Message{Message: "The offsets for this connector have been " + how + " successfully"}}, err
}
