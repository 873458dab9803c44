troupe completion fish | source
