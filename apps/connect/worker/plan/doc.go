// Package plan turns the settings of a connector into what its tasks run with: the connector's own
// settings, converters, transforms and the handling of bad records.
//
// # Ignored and refused settings
//
// Every setting works, is harmless, or is refused. "create", "validate" and the worker's log warn
// about most harmless ones; known tuning settings pass silently.
//
//   - comments such as _comment, license settings, worker properties, a sink's settings on a
//     source: ignored
//   - producer.override.* and consumer.override.* that only tune Java's client: ignored
//   - overrides of brokers, credentials, TLS, partitioner or interceptors: refused: tasks connect
//     as their worker does
//   - a name that the Java class does not know either, or a transform that "transforms" does not
//     list: ignored under that class, and refused under Troupe's names. Unknown names are also
//     refused if the Java class is closed source
//   - an unknown name that looks like a mask, filter or encryption: refused, so that a typo cannot
//     expose data
//
// # Converters
//
// A connector that names no converter gets the worker's. Under Troupe's names its own
// value.converter.* settings are applied on top, and a registry URL among them replaces all of the
// worker's converter settings.
//
// # References to secrets
//
// References to other providers are refused, and so are secrets such as ${NAME}, $NAME and {{ NAME
// }}, which a shell or a template has failed to replace.
package plan
