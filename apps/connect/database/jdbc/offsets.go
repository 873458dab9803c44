package jdbc

// OffsetsTable is the sink's by default. The source leaves it out, so that a copy can be copied.
const OffsetsTable = "troupe_connect_offsets"
