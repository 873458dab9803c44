package image

import "github.com/troupe-broker/troupe/internal/sorted"

// ConfigVersion identifies the overrides of all resources in an image.
type ConfigVersion struct{ configs sorted.Map[Overrides] }

// ConfigVersion returns different versions for two images if an override differs.
func (i *Image) ConfigVersion() ConfigVersion { return ConfigVersion{i.configs} }
