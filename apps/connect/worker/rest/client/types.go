package client

import "time"

// Error is a response with a status from 400 on.
type Error struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
	// Problems are the wrong settings. Only Troupe's workers list them.
	Problems []Problem `json:"problems,omitempty"`
}

func (e *Error) Error() string { return e.Message }

// Problem is the fault of one setting.
type Problem struct {
	Setting string `json:"setting"`
	Message string `json:"message"`
}

// CommitPrefix precedes the release in the Commit of Troupe's workers.
const CommitPrefix = "troupe-"

// Server describes a worker. At Troupe's, Version is that of the API.
type Server struct {
	Version   string `json:"version"`
	Commit    string `json:"commit"`
	ClusterID string `json:"kafka_cluster_id"`
}

// Creation is the request for a new connector.
type Creation struct {
	Name   string            `json:"name"`
	Config map[string]string `json:"config"`
	// InitialState is RUNNING, PAUSED, STOPPED or empty.
	InitialState string `json:"initial_state,omitempty"`
}

// Info describes a connector.
type Info struct {
	Name string `json:"name"`
	// Config has "[hidden]" for each secret, if the worker is Troupe's.
	Config map[string]string `json:"config"`
	Tasks  []TaskID          `json:"tasks"`
	// Type is "source", "sink" or "unknown".
	Type string `json:"type"`
	// Warnings are those of a [Validation], in the response to a change.
	Warnings []Problem `json:"warnings,omitempty"`
	// Behavior is that of a [Validation], in the response to a change.
	Behavior string `json:"behavior,omitempty"`
}

// TaskID names a task.
type TaskID struct {
	Connector string `json:"connector"`
	Task      int    `json:"task"`
}

// Task is a task with its settings.
type Task struct {
	ID     TaskID            `json:"id"`
	Config map[string]string `json:"config"`
}

// Connector is an entry of the expanded list.
type Connector struct {
	Status Status `json:"status,omitzero"`
	Info   Info   `json:"info,omitzero"`
}

// State is that of a connector or a task.
type State struct {
	// State is UNASSIGNED, RUNNING, PAUSED, STOPPED, FAILED or RESTARTING.
	State string `json:"state"`
	// Trace is the error of the state FAILED.
	Trace   string `json:"trace,omitempty"`
	Worker  string `json:"worker_id"`
	Version string `json:"version,omitempty"`
}

// Status is the state of a connector and its tasks. Only Troupe's workers send Lag and Facts.
type Status struct {
	Name      string       `json:"name"`
	Connector State        `json:"connector"`
	Tasks     []TaskStatus `json:"tasks"`
	Type      string       `json:"type"`
	// Lag is the number of offsets that a sink has not made durable; nil if it is unknown.
	Lag *int64 `json:"lag,omitempty"`
	// Facts are about the other system, such as the log that a database retains.
	Facts map[string]string `json:"facts,omitempty"`
}

// TaskStatus is the state of a task. Only Troupe's workers send the fields from LastError on.
type TaskStatus struct {
	ID      int    `json:"id"`
	State   string `json:"state"`
	Trace   string `json:"trace,omitempty"`
	Worker  string `json:"worker_id"`
	Version string `json:"version,omitempty"`
	// LastError stays after the task has recovered.
	LastError     string    `json:"last_error,omitempty"`
	LastErrorTime time.Time `json:"last_error_time,omitzero"`
	Failures      int64     `json:"failures,omitempty"`
	Records       int64     `json:"records,omitempty"`
	Skipped       int64     `json:"skipped,omitempty"`
	// IsFinished is set when a source has no more records.
	IsFinished bool              `json:"finished,omitempty"`
	Details    map[string]string `json:"details,omitempty"`
}

// Topics are those that a connector has used.
type Topics struct {
	Topics []string `json:"topics"`
}

// Offsets are those of a connector.
type Offsets struct {
	Offsets []Offset `json:"offsets"`
}

// Offset is a position in a partition. The client returns numbers as json.Number.
type Offset struct {
	Partition map[string]any `json:"partition"`
	// Offset is nil in a request that deletes it.
	Offset map[string]any `json:"offset"`
}

// Message is the response to a change of offsets.
type Message struct {
	Message string `json:"message"`
}

// Plugin is a class that a worker offers.
type Plugin struct {
	Class string `json:"class"`
	// Type is "source", "sink", "converter", "transformation" or "predicate".
	Type    string `json:"type"`
	Version string `json:"version"`
	// Aliases are further names. Only Troupe's workers send them. Tools look for Java's names in the
	// list, so each also has an entry of its own, with AliasOf. The client leaves those out.
	Aliases []string `json:"aliases,omitempty"`
	AliasOf string   `json:"alias_of,omitempty"`
}

// Definition describes a setting.
type Definition struct {
	Name string `json:"name"`
	// Type is STRING, PASSWORD, BOOLEAN, LONG, LIST or another of Java's ConfigDef.
	Type          string   `json:"type"`
	IsRequired    bool     `json:"required"`
	Default       *string  `json:"default_value"`
	Importance    string   `json:"importance"`
	Documentation string   `json:"documentation"`
	Group         *string  `json:"group"`
	Order         int      `json:"order_in_group"`
	Width         string   `json:"width"`
	DisplayName   string   `json:"display_name"`
	Dependents    []string `json:"dependents"`
}

// Value is a setting as it was validated.
type Value struct {
	Name        string   `json:"name"`
	Value       *string  `json:"value"`
	Recommended []string `json:"recommended_values"`
	Errors      []string `json:"errors"`
	IsVisible   bool     `json:"visible"`
}

// Setting is an entry of a Validation. Java's workers leave Definition nil for an unknown name.
type Setting struct {
	Definition *Definition `json:"definition"`
	Value      Value       `json:"value"`
}

// Validation is the result of a check of settings.
type Validation struct {
	// Name is the connector's class.
	Name       string    `json:"name"`
	ErrorCount int       `json:"error_count"`
	Groups     []string  `json:"groups"`
	Settings   []Setting `json:"configs"`
	// Warnings are about settings without an effect. Only Troupe's workers send them.
	Warnings []Problem `json:"warnings,omitempty"`
	// Behavior explains whether Java's class names give Java's defaults or Troupe's.
	Behavior string `json:"behavior,omitempty"`
}

// Problems returns the errors of all settings.
func (v Validation) Problems() (all []Problem) {
	for _, s := range v.Settings {
		for _, message := range s.Value.Errors {
			all = append(all, Problem{s.Value.Name, message})
		}
	}
	return all
}

// Takeover is a connector of Java's Connect, with its offsets there.
type Takeover struct {
	Config  map[string]string `json:"config"`
	Offsets []Offset          `json:"offsets"`
	// OtherCluster is the ID of its Kafka cluster, or empty if that is the one of Troupe's workers.
	OtherCluster string `json:"other_cluster,omitempty"`
	// Topics are its active topics, which it has written to or read.
	Topics []string `json:"topics,omitempty"`
}

// TakeoverReview describes how Troupe's workers would continue such a connector.
type TakeoverReview struct {
	Problems    []Problem `json:"problems,omitempty"`
	Warnings    []Problem `json:"warnings,omitempty"`
	Differences []string  `json:"differences,omitempty"`
	// Offsets are in the format of Troupe's connector.
	Offsets []Offset `json:"offsets,omitempty"`
}
