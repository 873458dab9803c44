// Package manifest reads and writes the files of `troupe apply` and `troupe export`. It reads
// Troupe's own form and Strimzi's resources, and never uses the network.
//
// Strimzi's resources can have the versions v1, v1beta2, v1beta1 and v1alpha1.
//
// In a folder, links are followed and names that begin with a dot are skipped, so a mounted
// ConfigMap works.
//
// Files are UTF-8 or UTF-16, with or without a BOM, with any line ends and any number of documents.
// All files together have at most 64 MiB, including schemas, and 500,000 YAML nodes: keys, values,
// items and comments. Nodes are counted by punctuation, also in inline schemas. Each use of an
// anchor counts. Up to 1,000 errors are reported at once. A syntax error hides later errors in its
// file.
//
// # Unread input
//
// Unknown keys, misspelled kinds, unrelated YAML files and broken links are errors. So is an empty
// file or pipe after -f, because a failed render leaves just that. A JSON file of any size whose
// top keys are unrelated is skipped with a note. The following counts as unread input:
//
//   - An empty folder, a file without resources, or a section with nothing below it. An empty list
//     shows that this is intended.
//   - A kustomization.yaml, unless it only lists files that are read anyway.
//   - A file such as topics.yaml.tpl, and resources in a hidden file or under another ending,
//     except .md.
//   - Resources within another object, such as a ConfigMap.
//   - With --strimzi-cluster NAMESPACE/NAME, a resource of that cluster without a namespace.
//
// # Harmless input
//
// Some input only gets a note. That covers message.format.version, message.downconversion.enable
// and message.timestamp.difference.max.ms for brokers that lack them, as Kafka 4 does. It covers
// Strimzi's listOffsets, alterOffsets and version, and an autoRestart that limits restarts. An ACL
// that can have no effect, such as write on a group or the topic orders*, is stored as Kafka stores
// it. An ACL may be repeated.
//
// # Values of settings
//
// Values such as "3", 0123 and 1.10 stay as typed. Helm prints large numbers as 6.048e+08, which
// becomes 604800000. In topic and group settings, so do 604_800_000 and 604800000.0, and unquoted
// yes, no, on and off become true or false. Connector settings keep these as typed. A key with
// nothing after its colon is an error, except in a KafkaConnector, where it is not set.
//
// # Placeholders
//
// A secret from any source is refused if it looks like a template: ${NAME}, $(NAME), {{ name }},
// #{NAME}#, $SHOP_PASSWORD or <password>. So are vault references (<path:kv/shop#key>,
// vault:kv/shop#key, ref+vault://…, op://…), and ciphertext of SOPS, Ansible Vault, age and PGP.
package manifest
