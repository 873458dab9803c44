package when

import "time"

// FlagValue is the value of a duration flag, for the packages flag and pflag.
type FlagValue time.Duration

// Flag stores a default in target, and returns the value that parses a flag into target.
func Flag(target *time.Duration, initial time.Duration) *FlagValue {
	*target = initial
	return (*FlagValue)(target)
}

// Set parses the flag's argument with ParseDuration.
func (v *FlagValue) Set(typed string) error {
	d, err := ParseDuration(typed)
	*v = FlagValue(d)
	return err
}

// String returns "0" for zero, so that the help shows no such default.
func (v *FlagValue) String() string {
	if *v == 0 {
		return "0"
	}
	return time.Duration(*v).String()
}

// Type names the flag's argument in the help.
func (*FlagValue) Type() string { return "duration" }
