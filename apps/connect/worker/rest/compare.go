package rest

import "net/http"

func (s *Server) compare(r *request) (response, error) {
	raw, err := r.decodeSettings()
	if err != nil {
		return response{}, err
	}
	settings, problems := raw.texts()
	if len(problems) > 0 {
		return response{}, problems
	}
	changed, err := s.worker.Compare(r.name, settings)
	return response{http.StatusOK, changed}, err
}
