package protocol

// FloorLevel is the feature level of the previous release: the oldest at which this one runs.
const FloorLevel = 7
