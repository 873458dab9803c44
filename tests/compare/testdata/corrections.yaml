# Wrong results of the last release that this checkout does not repeat. The patterns are regular
# expressions for the lines that the test prints. Keep them narrow: each excuses every line that it matches.

- script: chart
  reason: The operator's pod mounted the nodes' private key, although it logs in at their private listener.
  patterns:
    - 'chart -f certificates\.yaml .*/troupe-operator .* args: lost "--(cert|key)=/etc/troupe/client/tls\.(crt|key)"$'
    - 'chart -f certificates\.yaml .*/troupe-operator .* (volumeMounts|volumes): lost client$'
