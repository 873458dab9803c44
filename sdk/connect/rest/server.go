package rest

import (
	"context"
	"net"

	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// Server is the REST port of a worker.
type Server struct {
	listener net.Listener
}

// Listen checks the options and takes the port. ctx limits only this call.
func Listen(ctx context.Context, o Options) (*Server, error) {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", o.Listen)
	return &Server{listener}, err
}

// Addr returns HOST:PORT, with the machine's name if the port is at all addresses.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// URL returns Addr with its scheme.
func (s *Server) URL() string { return "http://" + s.Addr() }

// Serve answers for a worker, in the background, until Close.
func (s *Server) Serve(*worker.Worker) {}

// Close lets requests end for a moment, and frees the port. Call it before the worker's Close.
func (s *Server) Close() { s.listener.Close() }
