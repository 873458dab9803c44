package broker

// PID returns the ID of the running process.
func (b *Broker) PID() int { return b.cmd.Process.Pid }
