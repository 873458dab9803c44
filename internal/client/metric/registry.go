package metric

import "sync"

// Registry has sources of samples that come and go. Any goroutine can use it.
type Registry struct {
	mu      sync.Mutex
	sources map[*func(Samples)]bool
	// ended has the last counters of removed sources, so that no sum falls.
	ended Samples
}

// Register adds a source until remove is called.
func (r *Registry) Register(collect func(Samples)) (remove func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sources == nil {
		r.sources = map[*func(Samples)]bool{}
		r.ended = Samples{}
	}
	r.sources[&collect] = true
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		last := Samples{}
		collect(last)
		r.ended.addCounters(last)
		delete(r.sources, &collect)
	}
}

// Collect adds the samples of all sources.
func (r *Registry) Collect(to Samples) {
	r.mu.Lock()
	defer r.mu.Unlock()
	to.addCounters(r.ended)
	for collect := range r.sources {
		(*collect)(to)
	}
}
