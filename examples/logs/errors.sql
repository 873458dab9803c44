SELECT host, count(*) AS lines, count(*) FILTER (level IN ('err', 'crit', 'alert', 'emerg')) AS errors
FROM iceberg_scan('lake/ops/logs')
GROUP BY host
ORDER BY errors DESC;
