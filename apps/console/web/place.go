package web

import "context"

// Place is the cluster that a page belongs to.
type Place struct {
	// Cluster is its name, which may be empty if it is the only one.
	Cluster    string
	IsReadOnly bool
	// Others lead to the other clusters that the user may open.
	Others []Link
}

type placeKey struct{}

// WithPlace records the cluster of a request.
func WithPlace(ctx context.Context, p Place) context.Context {
	return context.WithValue(ctx, placeKey{}, p)
}

func (r *Request) place() Place {
	p, _ := r.Context().Value(placeKey{}).(Place)
	return p
}
