package mirror

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
)

func TestMetadataOutlastsANodeThatStops(t *testing.T) {
	published := image.Empty()
	r := NewRunner(Node{Image: func() *image.Image { return published }})
	want := r.node.Image()
	published = nil
	if got := r.node.Image(); got == nil || got != want {
		t.Errorf("the parts get the image %p, want %p", got, want)
	}
}
