package tablestatus

// Backlog is the detail of a source that is paused until its sink has taken more records.
const Backlog = "backlog"
