package main

import (
	"net"
	"testing"
	"time"
)

func TestDemoRunsWhileANodeAnswers(t *testing.T) {
	t.Parallel()
	node, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		awaitSilence(t.Context(), []readyLine{{"kafka": node.Addr().String()}}, 50*time.Millisecond)
	}()
	node.(*net.TCPListener).SetDeadline(time.Now().Add(time.Minute))
	for range 10 { // twice the silence
		conn, err := node.Accept()
		if err != nil {
			t.Fatalf("the demo has ended while a node answers: %v", err)
		}
		conn.Close()
	}
	node.Close()
	select {
	case <-ended:
	case <-time.After(time.Minute):
		t.Error("the demo goes on without a node")
	}
}
