package chaos

// machine runs one copy of a service after the other. The callers of its methods hold programs.mu.
type machine struct {
	service *Service
	number  int
	name    string
	// running is nil while the machine has no copy.
	running *Copy
	// wanted is set if a copy should run: the test has not stopped it, and it has not returned by
	// itself.
	wanted bool
	// cutOff outlasts a copy.
	cutOff bool
}

func (m *machine) report() *report { return m.service.programs.report }

// begin begins a drawn fault of the running copy.
func (m *machine) begin(kind Fault, at point) {
	switch kind {
	case KillCopy:
		m.kill(at)
	case PauseCopy:
		m.pause(at)
	case CutOffCopy:
		m.disconnect(at)
	case StopCopy:
		m.report().begin(m.name, StopCopy, m.name+" is asked to stop"+string(at))
		m.running.beginStop()
	}
}

// end ends a drawn fault.
func (m *machine) end(kind Fault) {
	switch kind {
	case KillCopy, StopCopy:
		m.startIfWanted()
	case PauseCopy:
		m.resume()
	case CutOffCopy:
		m.reconnect()
	}
}

func (m *machine) start() {
	m.running = newCopy(m)
	m.applyCutOff()
	go m.running.run()
}

func (m *machine) startIfWanted() {
	if m.running == nil && m.wanted {
		m.report().end(m.name, StopCopy, "")
		m.report().end(m.name, KillCopy, m.name+" starts again")
		m.start()
	}
}

func (m *machine) kill(at point) {
	if m.running != nil {
		m.report().end(m.name, PauseCopy, "")
		m.report().begin(m.name, KillCopy, m.name+" is killed"+string(at))
		m.running.record(false)
	}
}

func (m *machine) pause(at point) {
	if c := m.running; c != nil && c.paused == nil {
		m.report().begin(m.name, PauseCopy, m.name+" is paused"+string(at))
		c.paused = make(chan struct{})
		c.host.SetPaused(true)
	}
}

func (m *machine) resume() {
	if c := m.running; c != nil && c.paused != nil {
		m.report().end(m.name, PauseCopy, m.name+" continues")
		c.unblock()
		c.host.SetPaused(false)
	}
}

func (m *machine) disconnect(at point) {
	m.report().begin(m.name, CutOffCopy, m.name+" is cut off"+string(at))
	m.cutOff = true
	m.applyCutOff()
}

func (m *machine) reconnect() {
	m.report().end(m.name, CutOffCopy, m.name+" reaches the nodes again")
	m.cutOff = false
	m.applyCutOff()
}

// applyCutOff cuts off the running copy if the machine or all clients are.
func (m *machine) applyCutOff() {
	if m.running != nil {
		m.running.host.SetCutOff(m.cutOff || m.service.programs.cutOff)
	}
}
