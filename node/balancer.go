package node

import (
	"context"
	"errors"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

// ErrBalanceOff is the cause with which the context of Config.Balancer ends if auto.balance.enable
// was switched off. With any other cause, another node may continue the work.
var ErrBalanceOff = errors.New("auto.balance.enable is off")

// balancerPrincipal is the balancer's name in the audit log.
const balancerPrincipal = "Troupe:balancer"

// superviseBalancer runs the balancer while it is switched on and this node leads the metadata
// quorum, until the node closes.
func (n *Node) superviseBalancer() {
	// stop is nil while no balancer runs.
	var stop func(cause error)
	for {
		switch cause := n.balancerObstacle(); {
		case cause == nil && stop == nil:
			stop = n.startBalancer()
		case cause != nil && stop != nil:
			stop(cause)
			stop = nil
		}
		select {
		case <-n.imageChanges:
		case <-n.closed:
			if stop != nil {
				stop(context.Canceled)
			}
			return
		}
	}
}

// noteImageChange applies the log level, and wakes superviseBalancer and the mirrors.
func (n *Node) noteImageChange() {
	n.followLogLevel()
	if n.mirrors != nil {
		n.mirrors.ImageChanged()
	}
	select {
	case n.imageChanges <- struct{}{}:
	default:
	}
}

var errNotTheLeader = errors.New("this node does not lead the metadata quorum")

// balancerObstacle returns why this node must not run the balancer; nil if it should.
func (n *Node) balancerObstacle() error {
	switch img := n.currentImage(); {
	case img == nil || img.Leader != n.config.ID:
		return errNotTheLeader
	case !img.Layers(n.config.ID, n.config.Values).Bool(setting.AutoBalance):
		return ErrBalanceOff
	}
	return nil
}

// startBalancer returns a function that stops the balancer and waits for its end.
func (n *Node) startBalancer() (stop func(cause error)) {
	ctx, cancel := context.WithCancelCause(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		n.config.Balancer(ctx, n.AdminPort(balancerPrincipal))
	}()
	return func(cause error) {
		cancel(cause)
		<-ended
	}
}
