package worker

import "slices"

// Compare returns the names of the settings that [Worker.Put] would change, in order. It compares
// secrets too, so offer it only to users who may change connectors.
func (w *Worker) Compare(name string, settings map[string]string) ([]string, error) {
	c, exists := w.configs.Get(name)
	if !exists {
		return nil, notFound(name)
	}
	next, err := w.env.Catalog.Unhide(named(name, settings), c.Settings)
	if err != nil {
		return nil, err
	}
	stored, changed := w.env.Catalog.Rewrite(c.Settings), []string{}
	for setting, value := range w.env.Catalog.Rewrite(next) {
		if was, found := stored[setting]; !found || was != value {
			changed = append(changed, setting)
		}
		delete(stored, setting)
	}
	for setting := range stored {
		changed = append(changed, setting)
	}
	slices.Sort(changed)
	return changed, nil
}
